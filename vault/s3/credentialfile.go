package s3

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

const defaultSection = "default"

// section holds the settings of one profile, by settingName.
type section map[string]setting

// setting is a value, or the reason why it cannot be read. That matters only if the setting is used.
type setting struct {
	value string
	err   error
}

func newSetting(value string) setting {
	if strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }) {
		return setting{err: errors.New("a value in the credentials file has a character that is not printable ASCII")}
	}
	return setting{value: value}
}

var nameSeparators = strings.NewReplacer("_", "", "-", "", " ", "")

// settingName gives "Access key ID", "access_key_id" and "AccessKeyId" one spelling.
func settingName(text string) string {
	return nameSeparators.Replace(strings.ToLower(strings.TrimSpace(text)))
}

func parseSections(text string) (map[string]section, error) {
	const excelPrefix = "sep="
	first, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	separator := strings.IndexAny(first, ",;\t")
	switch {
	case strings.HasPrefix(first, "{"):
		sections := map[string]section{}
		return sections, parseJSON([]byte(text), "", sections)
	case separator > 0 && !strings.ContainsAny(first, "=#[:"): // a leading semicolon starts a comment
		return parseCSV(text, rune(first[separator]))
	case separator == len(excelPrefix) && strings.HasPrefix(first, excelPrefix):
		return parseCSV(rest, rune(first[separator]))
	}
	return parseLines(text)
}

// parseJSON adds a section for an object, and for each object in it.
func parseJSON(text []byte, path string, sections map[string]section) error {
	const maxDepth = 4
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil {
		return errors.New("the credentials file is not valid JSON")
	}
	own := section{}
	for name, member := range members {
		var value string
		if json.Unmarshal(member, &value) == nil {
			own[settingName(name)] = newSetting(value)
		} else if member[0] == '{' && strings.Count(path, "/") < maxDepth {
			if err := parseJSON(member, path+"/"+name, sections); err != nil {
				return err
			}
		}
	}
	if len(own) > 0 {
		sections[path] = own
	}
	return nil
}

func parseCSV(text string, separator rune) (map[string]section, error) {
	reader := csv.NewReader(strings.NewReader(strings.Trim(text, " \r\n"))) // a tab may delimit an empty field
	reader.Comma = separator
	rows, err := reader.ReadAll()
	if err != nil || len(rows) != 2 {
		return nil, errors.New("a credentials file in CSV must have one row of headings and one row of values")
	}
	only := section{}
	for i, name := range rows[0] {
		only[settingName(name)] = newSetting(strings.TrimSpace(rows[1][i]))
	}
	return map[string]section{defaultSection: only}, nil
}

// parseLines reads NAME=VALUE and NAME: VALUE. Settings before the first heading belong to defaultSection.
func parseLines(text string) (map[string]section, error) {
	sections := map[string]section{}
	heading := defaultSection
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		end := strings.IndexAny(line, "=:")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			heading = strings.TrimSpace(line[1 : len(line)-1])
		case strings.HasPrefix(line, "==== BUCKETS"): // Garage prints a table after the key
			return sections, nil
		case end < 0:
			return nil, fmt.Errorf("line %d of the credentials file is not of the form NAME=VALUE", i+1)
		default:
			if sections[heading] == nil {
				sections[heading] = section{}
			}
			sections[heading][settingName(line[:end])] = settingOnLine(i+1, line[end+1:])
		}
	}
	return sections, nil
}

func settingOnLine(number int, text string) setting {
	value, err := unquote(strings.TrimSpace(text))
	if err != nil {
		return setting{err: fmt.Errorf("line %d of the credentials file %w", number, err)}
	}
	return newSetting(value)
}

// unquote removes quotes and a trailing comment. It expands nothing.
func unquote(text string) (string, error) {
	value, rest, _ := strings.Cut(text, " ")
	if text != "" && (text[0] == '"' || text[0] == '\'') {
		var closed bool
		value, rest, closed = strings.Cut(text[1:], text[:1])
		if !closed {
			return "", errors.New("lacks a closing quote")
		}
	}
	rest = strings.TrimSpace(rest)
	if rest != "" && rest[0] != '#' {
		return "", errors.New("has text after the value")
	}
	return value, nil
}
