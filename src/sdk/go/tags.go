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
	segments []string // None if the tag makes a struct inline.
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
		name, isInline := nameInTags(declared, []string{tag})
		if segments := segmentsOf(name); !slices.Contains(segments, "") {
			aliases = append(aliases, alias{tag, segments})
		} else if isInline && tag != "env" {
			aliases = append(aliases, alias{tag: tag})
		}
	}
	return aliases
}

// ruleOfVariable returns what caarlos0/env and cleanenv do without the variable of a field.
func ruleOfVariable(tags reflect.StructTag) (defaultText string, isRequired bool) {
	if text := cmp.Or(tags.Get("envDefault"), tags.Get("env-default")); text != "" {
		return text, false
	}
	_, options, _ := strings.Cut(tags.Get("env"), ",")
	return "", slices.Contains(splitList(options), "required") || tags.Get("env-required") == "true"
}

func segmentsOf(name string) []string {
	segments := strings.Split(name, ".")
	for i, segment := range segments {
		segments[i] = fold(segment)
	}
	return segments
}

// checkAliases fails if no field takes a part, although a tag of s names it. That field would silently stay zero.
func (d *decoder) checkAliases(s *schema, unused []part) error {
	for _, f := range s.fields {
		if f.isEmbedded() {
			if err := d.checkAliases(f.schema.pointee(), unused); err != nil {
				return err
			}
		}
		for _, a := range f.aliases {
			candidates := unused
			if strings.HasPrefix(a.tag, "env") {
				candidates = slices.Concat(unused, d.unusedAtRoot)
			}
			named := field{schema: f.schema, segments: a.segments}
			for _, p := range candidates {
				if parts, _ := named.take(p); len(parts) > 0 {
					const format = "%s is not used, although the tag %s of the field %s names it: add the option confman.Tags(%[2]q)"
					name := cmp.Or(s.typ.Name(), "struct") + "." + s.typ.Field(f.index).Name
					return errorf(ErrMisfit, format, p.key, a.tag, name).withKey(p.key)
				}
			}
		}
	}
	return nil
}
