# The contents of the packages. package/build sets the variables.
name: btrmesh
arch: ${GOARCH}
platform: linux
version: ${VERSION}
release: ${RELEASE}
section: admin
maintainer: The btrmesh authors
description: |
  Replication of btrfs shares between NAS appliances.
  Keeps read-only snapshots of btrfs subvolumes on other machines and reports
  whether each has a current copy. Needs Linux 6.1 or newer with btrfs.
license: Apache-2.0
recommends: [btrfs-progs]
deb: {compression: xz}
rpm: {compression: xz}

contents:
  - {src: "${FILES}/btrmesh", dst: /usr/bin/btrmesh, expand: true, file_info: {mode: 0755}}
  - {src: "${FILES}/systemd", dst: /usr/lib/systemd/system/btrmesh.service, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/systemd-disk", dst: /usr/lib/systemd/system/btrmesh-disk@.service, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/sysctl", dst: /usr/lib/sysctl.d/60-btrmesh.conf, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/sysusers", dst: /usr/lib/sysusers.d/btrmesh.conf, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/firewalld", dst: /usr/lib/firewalld/services/btrmesh.xml, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/ufw", dst: /etc/ufw/applications.d/btrmesh, type: config, packager: deb, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/config", dst: /etc/btrmesh/config.toml, type: config|noreplace, expand: true, file_info: {mode: 0640}}
  - {dst: /etc/btrmesh/hooks, type: dir, file_info: {mode: 0755}}
  - {src: "${FILES}/btrmesh.8.gz", dst: /usr/share/man/man8/btrmesh.8.gz, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/bash", dst: /usr/share/bash-completion/completions/btrmesh, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/fish", dst: /usr/share/fish/vendor_completions.d/btrmesh.fish, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/zsh", dst: /usr/share/zsh/vendor-completions/_btrmesh, packager: deb, expand: true, file_info: {mode: 0644}}
  - {src: "${FILES}/zsh", dst: /usr/share/zsh/site-functions/_btrmesh, packager: rpm, expand: true, file_info: {mode: 0644}}
  - {src: package/hooks/before-snapshot-postgres, dst: /usr/share/doc/btrmesh/hooks/before-snapshot-postgres, file_info: {mode: 0755}}
  - {src: README.md, dst: /usr/share/doc/btrmesh/README.md, file_info: {mode: 0644}}
  - {src: CHANGELOG.md, dst: /usr/share/doc/btrmesh/CHANGELOG.md, file_info: {mode: 0644}}
  - {src: "docs/*.*", dst: /usr/share/doc/btrmesh/docs/, file_info: {mode: 0644}}
  - {src: docs/development/, dst: /usr/share/doc/btrmesh/docs/development/, file_info: {mode: 0644}}
  - {src: docs/reference/, dst: /usr/share/doc/btrmesh/docs/reference/, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/btrmesh/copyright, file_info: {mode: 0644}}

scripts:
  postinstall: package/postinstall
  preremove: package/preremove
  postremove: package/postremove
