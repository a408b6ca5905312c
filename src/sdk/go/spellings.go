package confman

// People spell one value in several ways: as max_conns or MAX_CONNS, and as
// JSON, as a string or with a key for each item. This file reconciles them.

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// ipv6Start tells "[::1]:80,[::2]:80" from a JSON array.
var ipv6Start = regexp.MustCompile(`^\[[\da-fA-F]*:`)

// prevailing applies the rules of layers to the keys that meet in one place.
// It returns nothing for a null. Two values in one layer must be equal.
func prevailing(s *schema, parts []part) ([]part, error) {
	parts, err := withoutNested(s, parts)
	if err != nil {
		return nil, err
	}
	isList := s.pointee().form == formList
	isWhole := func(p part) bool { return p.isHere() && !p.isObject() }
	replaces := func(p part) bool { return isWhole(p) || isList && isFirstItem(p) }
	parts = upTo(strongest(filter(parts, replaces)), parts)
	wholes := filter(parts, isWhole)
	if len(wholes) == 0 {
		return parts, nil
	}

	whole := wholes[0]
	stronger := upTo(whole.layer-1, parts)
	if len(stronger) > 0 && !s.canAmend(whole) {
		return stronger, nil
	}
	for _, other := range parts {
		if other.layer != whole.layer {
			continue
		}
		if !other.isHere() || !sameValue(other.value, whole.value) {
			const format = "the keys %q and %q fill the same field: remove one"
			return nil, errorf(ErrMisfit, format, whole.key, other.key).withKey(other.key)
		}
		whole.secret = whole.secret || other.secret
	}
	if whole.value == nil {
		return nil, nil
	}
	return append(stronger, whole), nil
}

// withoutNested handles a key like a.b beside a. It has no field if a fills a single value.
func withoutNested(s *schema, parts []part) ([]part, error) {
	for _, outer := range filter(parts, func(p part) bool { return p.isHere() && !p.inValue }) {
		isNested := func(p part) bool { return !p.isHere() && !p.isRest && strings.HasPrefix(p.key, outer.key+".") }
		at := slices.IndexFunc(parts, isNested)
		if at >= 0 && !s.pointee().isOnlyText() {
			const format = "the key %q has a value, so %q cannot be nested in it: rename one, or use confman.Flat()"
			return nil, errorf(ErrMisfit, format, outer.key, parts[at].key).withKey(parts[at].key)
		}
		parts = filter(parts, func(p part) bool { return !isNested(p) })
	}
	return parts, nil
}

// canAmend reports whether stronger layers can override single items or members of p.
func (s *schema) canAmend(p part) (ok bool) {
	switch s.pointee().form {
	case formList:
		_, ok = s.pointee().itemsOf(p)
	case formMap, formStruct:
		_, ok = membersOf(p)
	}
	return ok
}

func isFirstItem(p part) bool {
	if p.isHere() {
		return false
	}
	index, _, ok := cutIndex(p.names[0])
	return ok && index == 0
}

func sameValue(a, b any) bool {
	textA, isScalarA := textOf(a)
	textB, isScalarB := textOf(b)
	if isScalarA && isScalarB {
		return textA == textB
	}
	return reflect.DeepEqual(a, b)
}

// takeApart applies membersOf or itemsOf to all parts, so that each has a name.
func takeApart(parts []part, piecesOf func(part) ([]part, bool), path, expected string) ([]part, error) {
	var all []part
	for _, p := range parts {
		pieces, ok := piecesOf(p)
		if !ok {
			return nil, misfit(p, path, "expected %s", expected)
		}
		all = append(all, pieces...)
	}
	return all, nil
}

// membersOf accepts a longer key, an object, a string with an object, or an empty string.
func membersOf(p part) ([]part, bool) {
	if !p.isHere() {
		return []part{p}, true
	}
	if text, ok := p.value.(string); ok {
		if text == "" {
			return nil, true
		}
		p.value, _ = parseJSON(text)
	}
	return p.members(), p.isObject()
}

// itemsOf accepts a longer key, an array, a string with an array, or a text with commas.
func (s *schema) itemsOf(p part) ([]part, bool) {
	if !p.isHere() {
		return []part{p}, true
	}
	// Typed items need their keys and layers. Documents take the list as the merge has made it.
	if form := s.elem.pointee().form; p.joined != nil && form != formAny && form != formMap && form != formJSON {
		return p.joined, true
	}
	if text, ok := textOf(p.value); ok {
		p.value = parseList(strings.TrimSpace(text))
	}
	list, ok := p.value.([]any)
	items := make([]part, len(list))
	for index, item := range list {
		items[index] = p.piece(itemName("", index), item)
	}
	return items, ok
}

// parseList returns nil for broken JSON and for lines, which commas would divide wrongly.
func parseList(text string) any {
	if strings.HasPrefix(text, `{"`) || strings.HasPrefix(text, "[") && !ipv6Start.MatchString(text) {
		value, _ := parseJSON(text)
		return value
	}
	list := []any{}
	for _, item := range splitList(text) {
		if strings.Contains(item, "\n") {
			return nil
		}
		list = append(list, item)
	}
	return list
}
