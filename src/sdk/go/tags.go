package confman

// This file reads the struct tags of other libraries.

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// foreignTags are those of Viper, koanf, the usual parsers, and two readers of variables.
var foreignTags = []string{"mapstructure", "koanf", "yaml", "toml", "env", "envconfig"}

// alias is a name that the tag of another library gives to a field.
type alias struct {
	tag      string
	name     string
	segments []string
}

// nameInTags returns the name in the first of the tags that has one. A struct that is inline has none.
func nameInTags(declared reflect.StructField, tags []string) (name string, isInline bool) {
	for _, tag := range tags {
		name, options, _ := strings.Cut(declared.Tag.Get(tag), ",")
		isInline = slices.ContainsFunc(splitList(options), func(it string) bool { return it == "squash" || it == "inline" })
		if tag == "env" && name == "" {
			// The variables of a nested struct have no prefix but this one.
			name = strings.TrimRight(declared.Tag.Get("envPrefix"), separators)
			isInline = name == "" && len(tags) == 1
		}
		if name != "" || isInline {
			return name, isInline
		}
	}
	return "", false
}

func aliasesOf(declared reflect.StructField) []alias {
	var aliases []alias
	for _, tag := range foreignTags {
		name, _, _ := strings.Cut(declared.Tag.Get(tag), ",")
		if segments := segmentsOf(name); !slices.Contains(segments, "") {
			aliases = append(aliases, alias{tag, name, segments})
		}
	}
	return aliases
}

func segmentsOf(name string) []string {
	segments := strings.Split(name, ".")
	for i, segment := range segments {
		segments[i] = fold(segment)
	}
	return segments
}

// warnOfAliases warns of the parts that no field takes, although a tag of s names them.
func (d *decoder) warnOfAliases(s *schema, unused []part) {
	for _, f := range s.fields {
		if f.isEmbedded() {
			d.warnOfAliases(f.schema.pointee(), unused)
		}
		for _, a := range f.aliases {
			candidates := unused
			if strings.HasPrefix(a.tag, "env") {
				candidates = slices.Concat(unused, d.unusedAtRoot)
			}
			for _, p := range candidates {
				if len(follow(p, a.segments, f.schema.pointee())) > 0 {
					const format = "%s is not used, although the field %s has the tag %s:%q: add the option confman.Tags(%[3]q)"
					field := cmp.Or(s.typ.Name(), "struct") + "." + s.typ.Field(f.index).Name
					d.warnings = append(d.warnings, errorf(ErrInvalid, format, p.key, field, a.tag, a.name).withKey(p.key))
				}
			}
		}
	}
}
