package confman

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

var tagValue = regexp.MustCompile(`"(\\.|[^"])*",?`)

// form is the way in which a type is filled.
type form int

const (
	formScalar form = iota
	formJSON        // A json.Unmarshaler.
	formAny
	formPointer
	formList
	formMap
	formStruct
)

// schema describes how a type is filled. That of a recursive type has a cycle.
type schema struct {
	typ    reflect.Type
	form   form
	parse  parser  // For a scalar, or for the keys of a map.
	elem   *schema // For a pointer, a list or a map.
	fields []field
}

type field struct {
	index       int
	name        string   // The key as errors spell it.
	segments    []string // The folded names between its dots. An embedded struct has none.
	aliases     []alias
	schema      *schema
	required    bool
	hasDefault  bool
	defaultText string
}

func (f field) isEmbedded() bool { return len(f.segments) == 0 }

// pointee returns the schema behind a pointer, or else s.
func (s *schema) pointee() *schema {
	if s.form == formPointer {
		return s.elem
	}
	return s
}

// isOnlyText reports whether s takes neither a list nor a mapping.
func (s *schema) isOnlyText() bool {
	return s.form == formScalar && !implements[json.Unmarshaler](s.typ)
}

// compile finds the mistakes of a type at the start, also in fields that have no key yet.
func compile(t reflect.Type, tags ...string) (*schema, error) {
	c := compiler{tags: tags}
	root, err := c.schemaOf(t)
	if err == nil {
		err = c.check(root)
	}
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot fill %v: %v", t, err)
	}
	return root, nil
}

type compiler struct {
	tags    []string // Those of other libraries that name fields.
	schemas []*schema
}

func (c *compiler) schemaOf(t reflect.Type) (*schema, error) {
	for _, known := range c.schemas {
		if known.typ == t {
			return known, nil
		}
	}
	s := &schema{typ: t, parse: parserFor(t)}
	c.schemas = append(c.schemas, s)

	var err error
	switch kind := t.Kind(); {
	case s.parse != nil:
		s.form = formScalar
	case implements[json.Unmarshaler](t):
		s.form = formJSON
	case kind == reflect.Interface && t.NumMethod() == 0:
		s.form = formAny
	case kind == reflect.Pointer && t.Elem().Kind() != reflect.Pointer:
		s.form = formPointer
		s.elem, err = c.schemaOf(t.Elem())
	case kind == reflect.Slice, kind == reflect.Array:
		s.form = formList
		s.elem, err = c.schemaOf(t.Elem())
	case kind == reflect.Map && parserFor(t.Key()) != nil:
		s.form = formMap
		s.parse = parserFor(t.Key())
		s.elem, err = c.schemaOf(t.Elem())
	case kind == reflect.Struct && isOpaque(t):
		err = fmt.Errorf("%v has no exported field", t)
	case kind == reflect.Struct:
		s.form = formStruct
		for field := range t.Fields() {
			if err := c.addField(s, field); err != nil {
				return nil, fmt.Errorf("field %s: %w", field.Name, err)
			}
		}
	default:
		err = fmt.Errorf(`unsupported type %v: use a type with UnmarshalText, or the tag confman:"-"`, t)
	}
	return s, err
}

func isOpaque(t reflect.Type) bool {
	return t.NumField() > 0 && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

func (c *compiler) addField(parent *schema, declared reflect.StructField) error {
	foreignName, isInline := nameInTags(declared, c.tags)
	f, err := parseTags(declared, foreignName)
	if err != nil || f.name == "-" {
		return err
	}
	inner := declared.Type
	if inner.Kind() == reflect.Pointer {
		inner = inner.Elem()
	}
	isInline = isInline && declared.IsExported() && !implements[json.Unmarshaler](inner)
	embedsStruct := (declared.Anonymous || isInline) && inner.Kind() == reflect.Struct && parserFor(inner) == nil
	switch {
	case embedsStruct && isOpaque(inner):
		return nil
	case embedsStruct || declared.IsExported():
	case f.hasDefault || declared.Tag.Get("confman") != "":
		return errors.New("it has a tag, but is not exported")
	default:
		return nil
	}
	if f.name != "" || !embedsStruct {
		f.name = cmp.Or(f.name, snakeCase(declared.Name))
		f.segments = segmentsOf(f.name)
		if slices.Contains(f.segments, "") {
			return fmt.Errorf("invalid name %q", f.name)
		}
		for _, other := range parent.fields {
			if slices.Equal(other.segments, f.segments) {
				return fmt.Errorf("it has the same key as %s", parent.typ.Field(other.index).Name)
			}
		}
	}
	f.schema, err = c.schemaOf(declared.Type)
	parent.fields = append(parent.fields, f)
	return err
}

func parseTags(declared reflect.StructField, foreignName string) (field, error) {
	tags := declared.Tag
	keys := " " + tagValue.ReplaceAllString(string(tags), " ")
	for _, key := range []string{"confman", "default"} {
		if _, ok := tags.Lookup(key); !ok && strings.Contains(keys, " "+key+":") {
			return field{}, fmt.Errorf(`malformed tag: expected %s:"..."`, key)
		}
	}
	name, option, _ := strings.Cut(tags.Get("confman"), ",")
	jsonName, _, _ := strings.Cut(tags.Get("json"), ",")
	f := field{index: declared.Index[0], required: option == "required"}
	f.defaultText, f.hasDefault = tags.Lookup("default")
	if name == "" {
		f.aliases = aliasesOf(declared)
	}
	if jsonName == "-" && (f.required || f.hasDefault) {
		jsonName = "" // The field is a setting that is only hidden from output.
	}
	f.name = cmp.Or(name, foreignName, jsonName)
	misplacesRequired := tags.Get("required") == "true" || name == "required" && declared.Name != "Required"
	switch {
	case option != "" && !f.required:
		return f, errors.New(`unknown option in its tag: expected confman:"name,required" or default:"..."`)
	case misplacesRequired && !f.required:
		return f, errors.New(`a required field needs the tag confman:",required"`)
	case f.required && f.hasDefault:
		return f, errors.New("it is required, and has a default")
	}
	if !f.required && !f.hasDefault && declared.IsExported() {
		f.defaultText, f.required = ruleOfVariable(tags)
		f.hasDefault = f.defaultText != ""
	}
	return f, nil
}

// check runs when all schemas are complete.
func (c *compiler) check(root *schema) error {
	if form := root.pointee().form; form == formScalar || form == formList {
		return errors.New("expected a struct or a map, without UnmarshalText")
	}
	for _, s := range c.schemas {
		if s.hasEmbeddingCycle(nil) {
			return fmt.Errorf("%v has a cycle of embedded structs", s.typ)
		}
	}
	for _, s := range c.schemas {
		for _, f := range s.fields {
			if !f.hasDefault {
				continue
			}
			if err := newDecoder().fillField(f, reflect.New(f.schema.typ).Elem(), nil, ""); err != nil {
				return fmt.Errorf("field %s: invalid default: %w", s.typ.Field(f.index).Name, err)
			}
		}
	}
	return nil
}

func (s *schema) hasEmbeddingCycle(outer []*schema) bool {
	return slices.Contains(outer, s) || slices.ContainsFunc(s.fields, func(f field) bool {
		return f.isEmbedded() && f.schema.pointee().hasEmbeddingCycle(append(outer, s))
	})
}
