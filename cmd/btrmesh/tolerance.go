package main

import (
	"github.com/urfave/cli/v2"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

func allowMissingFlag() cli.Flag {
	return flagAllowMissing.define("leave a nested subvolume empty if no copy of it is found")
}

func skipDamagedFlag() cli.Flag {
	return flagSkipDamaged.define("restore the readable files of a damaged snapshot, list the rest and exit with 1")
}

// tolerance returns the shortfalls that the flags of a restore accept.
func (s *session) tolerance() fileapi.Tolerance {
	return fileapi.Tolerance{AllowMissing: s.has(flagAllowMissing), SkipDamaged: s.has(flagSkipDamaged)}
}

// verifyScopeFlags returns the flags that limit a verification or repair.
func verifyScopeFlags() []cli.Flag {
	return []cli.Flag{flagNoNested.define("leave out the replicas of nested subvolumes")}
}

func (s *session) verifyScope() control.VerifyScope {
	return control.VerifyScope{NoNested: s.has(flagNoNested)}
}

func noLimitFlag() cli.Flag {
	return flagNoLimit.define("fetch data without the bandwidth limits of this appliance and its tasks")
}

func (s *session) bandwidth() fileapi.Bandwidth {
	return fileapi.Bandwidth{NoLimit: s.has(flagNoLimit)}
}
