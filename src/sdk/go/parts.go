package confman

import (
	"fmt"
	"math"
	"slices"
)

// noLayer is weaker than all layers.
const noLayer = math.MaxInt

// part is an entry or a piece of its value, at a place in the document.
type part struct {
	names []string // The way from the current place to the value.
	value any      // A JSON value, as parseJSON returns it.

	key    string // The key of the entry.
	layer  int    // The namespace itself is 0, the strongest.
	secret bool

	joined []part // For a list that the merge has made: its items, with their own keys and layers.

	inValue bool // The names come from a value, so no error may show them.
	isRest  bool // The first name is the rest of a longer one, like "[0]" of "hosts[0]".
}

// partsOf parses the entries, and merges their layers.
func partsOf(u *update, flat bool) ([]part, error) {
	layers := append([]string{""}, u.ancestors...)
	parts := make([]part, 0, len(u.entries))
	for _, e := range u.entries {
		p := part{names: e.names(flat), value: e.Value, key: e.Key, secret: e.Secret}
		if p.layer = slices.Index(layers, e.From); p.layer < 0 {
			p.layer = len(layers)
		}
		switch e.Type {
		case "number", "boolean", "json":
			var ok bool
			if p.value, ok = parseJSON(e.Value); !ok {
				return nil, errorf(ErrMisfit, "%s does not fit: invalid JSON", e.Key).withKey(e.Key)
			}
		}
		parts = append(parts, p)
	}
	if flat {
		return parts, nil
	}
	parts = mergeMapping(parts, 0, "")
	slices.SortStableFunc(parts, func(a, b part) int { return slices.Compare(a.names, b.names) })
	return parts, nil
}

// overlap reports whether one place is the other, or lies within it.
func overlap(a, b []string) bool {
	shared := min(len(a), len(b))
	return slices.Equal(a[:shared], b[:shared])
}

// isHere reports whether the value belongs to the current place itself.
func (p part) isHere() bool { return len(p.names) == 0 }

func (p part) isSecret() bool { return p.secret }

func (p part) isObject() bool {
	_, ok := p.value.(map[string]any)
	return ok
}

// descend consumes the first name, apart from its end rest.
func (p part) descend(rest string) part {
	p.names = p.names[1:]
	p.isRest = rest != ""
	if p.isRest {
		p.names = append([]string{rest}, p.names...)
	}
	return p
}

// piece returns a piece of the value, one name further down.
func (p part) piece(name string, value any) part {
	p.names = append(slices.Clip(p.names), name)
	p.value = value
	p.joined = nil
	p.inValue = true
	return p
}

// members takes an object apart. Other values have none.
func (p part) members() []part {
	object, _ := p.value.(map[string]any)
	members := make([]part, 0, len(object))
	for _, name := range sortedKeys(object) {
		members = append(members, p.piece(name, object[name]))
	}
	return members
}

func itemName(list string, index int) string { return fmt.Sprintf("%s[%d]", list, index) }

func strongest(groups ...[]part) int {
	layer := noLayer
	for _, parts := range groups {
		for _, p := range parts {
			layer = min(layer, p.layer)
		}
	}
	return layer
}

// upTo leaves out the parts of weaker layers.
func upTo(layer int, parts []part) []part {
	return filter(parts, func(p part) bool { return p.layer <= layer })
}

func inOneLayer(parts []part) bool {
	return !slices.ContainsFunc(parts, func(p part) bool { return p.layer != parts[0].layer })
}
