package confman

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash"
	"reflect"
	"slices"
	"strings"
)

// depthMax ends the recursion of a type whose default contains itself.
const depthMax = 500

var (
	anySchema     = &schema{typ: reflect.TypeFor[any](), form: formAny}
	anyListSchema = &schema{typ: reflect.TypeFor[[]any](), form: formList, elem: anySchema}
	anyMapSchema  = &schema{typ: reflect.TypeFor[map[string]any](), form: formMap, elem: anySchema, parse: copyText}
)

// decoded is a value with the entries that it was made from.
type decoded[T any] struct {
	update   *update
	value    *T
	digest   string // Equal digests mean equal values.
	warnings []*Error
}

// decode fills and validates a fresh value.
func decode[T any](s *schema, u *update, flat bool) (*decoded[T], error) {
	if u.problem != nil {
		return nil, u.problem
	}
	parts, err := partsOf(u, flat)
	if err != nil {
		return nil, err
	}
	value := new(T)
	d := newDecoder()
	if err := d.fill(s, reflect.ValueOf(value).Elem(), parts, ""); err != nil {
		return nil, err
	}
	return &decoded[T]{u, value, string(d.digest.Sum(nil)), d.warnings}, nil
}

// decoder walks a schema. Its methods get the parts at one place, and the path of that place for errors.
type decoder struct {
	// The digest covers all that is assigned. Comparing two values instead
	// would read memory that the application owns.
	digest  hash.Hash
	secrets int // How many secrets have been assigned.
	depth   int

	unusedAtRoot []part
	warnings     []*Error
}

func newDecoder() *decoder { return &decoder{digest: sha256.New()} }

func (d *decoder) fill(s *schema, target reflect.Value, parts []part, path string) error {
	d.depth++
	defer func() { d.depth-- }()
	if d.depth > depthMax {
		return errorf(ErrMisfit, "a value of %v is nested too deeply", s.typ)
	}
	fmt.Fprintf(d.digest, "(%d:", s.form)
	defer fmt.Fprint(d.digest, ")")
	secretsBefore := d.secrets

	var err error
	switch s.form {
	case formScalar:
		err = d.fillScalar(s, target, parts, path)
	case formJSON:
		err = d.fillJSON(target, parts, path)
	case formAny:
		err = d.fillAny(target, parts, path)
	case formPointer:
		target.Set(reflect.New(s.elem.typ))
		err = d.fill(s.elem, target.Elem(), parts, path)
	case formList:
		err = d.fillList(s, target, parts, path)
	case formMap:
		err = d.fillMap(s, target, parts, path)
	case formStruct:
		err = d.fillStruct(s, target, parts, path)
	}
	if err != nil {
		return err
	}
	return validate(target, parts, path, d.secrets > secretsBefore)
}

// note records that a value or a map key from these parts is assigned.
func (d *decoder) note(value any, parts []part) {
	fmt.Fprintf(d.digest, "%T%#v", value, value)
	if slices.ContainsFunc(parts, part.isSecret) {
		d.secrets++
	}
}

func (d *decoder) fillScalar(s *schema, target reflect.Value, parts []part, path string) error {
	text, ok := textOf(parts[0].value)
	if !ok || !parts[0].isHere() {
		if !s.isOnlyText() {
			return d.fillJSON(target, parts, path)
		}
		return misfit(parts[0], path, "expected a single value, found a list or a mapping")
	}
	d.note(text, parts)
	if err := s.parse(target, text); err != nil {
		return misfit(parts[0], path, "%v", err)
	}
	return nil
}

func (d *decoder) fillJSON(target reflect.Value, parts []part, path string) error {
	var value any
	if err := d.fillAny(reflect.ValueOf(&value).Elem(), parts, path); err != nil {
		return err
	}
	err := unmarshal(target.Type(), func() error {
		text, err := json.Marshal(value)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, target.Addr().Interface())
	})
	if err != nil {
		return refusal(parts, path, err)
	}
	return nil
}

func (d *decoder) fillAny(target reflect.Value, parts []part, path string) error {
	s := anyMapSchema
	for _, p := range parts {
		_, isScalar := textOf(p.value)
		switch {
		case p.isHere() && isScalar:
			d.note(p.value, parts)
			target.Set(reflect.ValueOf(p.value))
			return nil
		case p.isHere() && !p.isObject(), p.isRest && strings.HasPrefix(p.names[0], "[0]"):
			s = anyListSchema
		}
	}
	value := reflect.New(s.typ).Elem()
	err := d.fill(s, value, parts, path)
	target.Set(value)
	return err
}

func (d *decoder) fillList(s *schema, target reflect.Value, parts []part, path string) error {
	pieces, err := takeApart(parts, s.itemsOf, path, "a list: a JSON array, or items with commas between them")
	if err != nil {
		return err
	}
	items := map[int][]part{}
	for _, p := range pieces {
		index, rest, ok := cutIndex(p.names[0])
		if !ok {
			return misfit(p, path, "expected a list, found a mapping")
		}
		items[index] = append(items[index], p.descend(rest))
	}
	if target.Kind() == reflect.Slice {
		target.Set(reflect.MakeSlice(s.typ, len(items), len(items)))
	}
	if target.Len() != len(items) {
		return misfit(parts[0], path, "expected %d items", target.Len())
	}
	allowsNull := s.elem.form == formAny || s.elem.form == formPointer
	for index := range len(items) {
		item, err := prevailing(s.elem, items[index])
		switch {
		case err != nil:
		case len(item) > 0:
			err = d.fill(s.elem, target.Index(index), item, itemName(path, index))
		case items[index] != nil && allowsNull:
			d.note(nil, nil)
		default:
			err = refusal(parts, path, fmt.Errorf("item %d is missing", index))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) fillMap(s *schema, target reflect.Value, parts []part, path string) error {
	pieces, err := takeApart(parts, membersOf, path, "a mapping")
	if err != nil {
		return err
	}
	members := map[string][]part{}
	for _, p := range pieces {
		if s.elem.pointee().isOnlyText() {
			// The member has nothing below it, so limits.example.org has the name "example.org".
			p.names = []string{strings.Join(p.names, ".")}
		}
		name, rest, ok := mapKey(p, s.elem)
		if !ok {
			continue
		}
		members[name] = append(members[name], p.descend(rest))
	}
	d.dropInvented(s.elem.pointee(), members)
	target.Set(reflect.MakeMapWithSize(s.typ, len(members)))
	for _, name := range sortedKeys(members) {
		if err := d.addMember(s, target, name, members[name], path); err != nil {
			return err
		}
	}
	return nil
}

// dropInvented removes the members that exist only because an unknown name ends like a field.
// Beside DBS_MAIN_URL, the key DBS_MAIN_POOL_SIZE must not make a member MAIN_POOL with a Size.
func (d *decoder) dropInvented(elem *schema, members map[string][]part) {
	if elem.form != formStruct {
		return
	}
	for _, name := range sortedKeys(members) {
		parts := members[name]
		if slices.ContainsFunc(parts, func(p part) bool { return !p.isRest }) {
			continue
		}
		for at, char := range name {
			if sibling := members[name[:at]]; foldRune(char) < 0 && sibling != nil && !elem.areAlike(parts, sibling) {
				const format = "%s is not used: it names no field, and no complete member of its map"
				d.warnings = append(d.warnings, errorf(ErrInvalid, format, parts[0].key).withKey(parts[0].key))
				delete(members, name)
				break
			}
		}
	}
}

func (d *decoder) addMember(s *schema, target reflect.Value, name string, parts []part, path string) error {
	first := parts[0]
	key := reflect.New(s.typ.Key()).Elem()
	if err := s.parse(key, name); err != nil {
		return misfit(first, path, "invalid key of a map: %v", err)
	}
	if target.MapIndex(key).IsValid() {
		return misfit(first, path, "two names are the same key of a map")
	}
	d.note(name, parts)
	if first.inValue {
		name = "*"
	}
	parts, err := prevailing(s.elem, parts)
	if err != nil {
		return err
	}
	value := reflect.New(s.elem.typ).Elem()
	if len(parts) > 0 {
		err = d.fill(s.elem, value, parts, joinPath(path, name))
	}
	// A null removes the member, unless the map holds JSON values.
	if len(parts) > 0 || s.elem.form == formAny {
		target.SetMapIndex(key, value)
	}
	return err
}

func (d *decoder) fillStruct(s *schema, target reflect.Value, parts []part, path string) error {
	pieces, err := takeApart(parts, membersOf, path, "a mapping")
	if err != nil {
		return err
	}
	byField := make([][]part, len(s.fields))
	var unused []part
	for _, p := range pieces {
		claims, _ := s.claims(p)
		if claims == nil {
			unused = append(unused, p)
		}
		for _, claim := range claims {
			byField[claim.field] = append(byField[claim.field], claim.parts...)
		}
	}
	if err := d.checkAliases(s, unused); err != nil {
		return err
	}
	if path == "" {
		d.unusedAtRoot = append(d.unusedAtRoot, unused...)
	}
	for i, f := range s.fields {
		fmt.Fprint(d.digest, ",")
		value := target.Field(f.index)
		if !value.CanSet() {
			// An embedded struct of an unexported type has fields to fill and a Validate to call.
			value = reflect.NewAt(value.Type(), value.Addr().UnsafePointer()).Elem()
		}
		if err := d.fillField(f, value, byField[i], path); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) fillField(f field, target reflect.Value, parts []part, parent string) error {
	path := joinPath(parent, f.name)
	parts, err := prevailing(f.schema, parts)
	switch {
	case err != nil:
		return err
	case len(parts) > 0:
		return d.fill(f.schema, target, parts, path)
	case f.required:
		return errorf(ErrMisfit, "%s is required", cmp.Or(path, f.schema.typ.String())).withKey(path)
	case f.hasDefault:
		return d.fill(f.schema, target, []part{{key: path, value: f.defaultText}}, path)
	case f.schema.form == formStruct || f.isEmbedded():
		// Its own fields may be required, or have defaults.
		return d.fill(f.schema, target, nil, path)
	default:
		return nil
	}
}

func validate(target reflect.Value, parts []part, path string, hasSecret bool) error {
	validator, ok := target.Addr().Interface().(interface{ Validate() error })
	if !ok {
		return nil
	}
	err := protect(validator.Validate)
	if err == nil {
		return nil
	}
	if hasSecret {
		err = hide(err)
	}
	return refusal(parts, path, err)
}

// refusal blames a place. It names an entry only if that is the whole value there.
func refusal(parts []part, path string, cause error) error {
	if len(parts) == 1 && parts[0].isHere() {
		return misfit(parts[0], path, "%w", cause)
	}
	err := errorf(ErrMisfit, "%s does not fit: %w", cmp.Or(path, "the configuration"), cause)
	for _, p := range parts {
		err.suspects = append(err.suspects, p.key)
	}
	return err
}

// misfit blames the entry of p.
func misfit(p part, path, format string, args ...any) error {
	subject := p.key
	if p.inValue {
		subject += " (at " + path + ")"
	}
	err := errorf(ErrMisfit, format, args...).withKey(p.key)
	err.message = subject + " does not fit: " + err.message
	return err
}

func joinPath(parent, name string) string {
	if parent == "" || name == "" {
		return parent + name
	}
	return parent + "." + name
}
