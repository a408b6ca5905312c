package confman

// Layers merge as in the files of a node: mappings merge, and all else is
// replaced whole. "Layers" in environments.md has the rules.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	indexPattern    = regexp.MustCompile(`\[(\d+)\]`)
	trailingIndexes = regexp.MustCompile(`(\[\d+\])*$`)
)

// member is what all layers have at one name of a mapping.
type member struct {
	objects []part
	wholes  []part // All other values.
	within  []part // Longer keys.
	items   []part // The items of a list that is stored as hosts[0].
}

// mergeMapping merges parts whose names are equal before depth.
// If they are the items of a list, outerList is its name.
func mergeMapping(parts []part, depth int, outerList string) []part {
	if inOneLayer(parts) {
		return parts
	}
	parts = splitOverriddenLists(parts, depth)
	lists := map[string]bool{}
	for _, p := range parts {
		if list, _, ok := strings.Cut(p.names[depth], "[0]"); ok && len(list) > len(outerList) {
			lists[list] = true
		}
	}
	members := map[string]member{}
	for _, p := range parts {
		name := ownerOf(p.names[depth], lists)
		m := members[name]
		switch {
		case name != p.names[depth]:
			m.items = append(m.items, p)
		case len(p.names) > depth+1:
			m.within = append(m.within, p)
		case p.isObject():
			m.objects = append(m.objects, p)
		default:
			m.wholes = append(m.wholes, p)
		}
		members[name] = m
	}
	var merged []part
	for _, name := range sortedKeys(members) {
		merged = append(merged, members[name].merge(name, depth)...)
	}
	return merged
}

// ownerOf returns the list of which name is an item, or else name.
func ownerOf(name string, lists map[string]bool) string {
	for _, item := range itemsIn(name) {
		if lists[item.list] {
			return item.list
		}
	}
	return name
}

type listItem struct {
	list  string
	index int
}

// itemsIn finds item 1 of "a" and item 2 of "a[1]" in the name "a[1][2]".
func itemsIn(name string) []listItem {
	var items []listItem
	for _, span := range indexPattern.FindAllStringIndex(name, -1) {
		start, end := span[0], span[1]
		if index, err := strconv.Atoi(name[start+1 : end-1]); err == nil {
			items = append(items, listItem{name[:start], index})
		}
	}
	return items
}

// splitOverriddenLists takes a JSON list apart if stronger layers override or append single items.
func splitOverriddenLists(parts []part, depth int) []part {
	overrides := map[listItem][]part{}
	for _, p := range parts {
		for _, item := range itemsIn(p.names[depth]) {
			overrides[item] = append(overrides[item], p)
		}
	}
	firstOverride := func(p part, length int) int {
		for index := range length + 1 {
			if strongest(overrides[listItem{p.names[depth], index}]) < p.layer {
				return index
			}
		}
		return -1
	}
	var split []part
	for _, p := range parts {
		list, isList := p.value.([]any)
		if isList && len(p.names) == depth+1 && firstOverride(p, len(list)) > 0 {
			parent := p
			parent.names = p.names[:depth]
			for index, item := range list {
				split = append(split, parent.piece(itemName(p.names[depth], index), item))
			}
			// Its items replace it, and then become a list again.
			p.layer = noLayer
		}
		split = append(split, p)
	}
	return split
}

func (m member) merge(name string, depth int) []part {
	firstItems := filter(m.items, func(p part) bool { return strings.HasPrefix(p.names[depth], name+"[0]") })
	// Mappings merge down to the first layer that has something else.
	end := strongest(m.wholes, firstItems)
	top := min(end, strongest(m.objects, m.within))

	// A layer without the first item changes single items.
	items := mergeMapping(upTo(top, m.items), depth, name)
	for _, whole := range m.wholes {
		if _, isList := whole.value.([]any); isList && whole.layer > top && len(items) > 0 {
			items = joinItems(items, whole)
			break
		}
	}
	mapping := mergeObjects(upTo(end, m.objects), upTo(end, m.within), depth)
	return slices.Concat(upTo(top, m.wholes), items, mapping)
}

func mergeObjects(objects, within []part, depth int) []part {
	if all := slices.Concat(objects, within); inOneLayer(all) {
		return all
	}
	inner := slices.Clone(within)
	for _, object := range objects {
		for _, member := range object.members() {
			// Within one layer, the entry with the longer key wins.
			overrides := func(p part) bool { return p.layer == member.layer && slices.Equal(p.names, member.names) }
			if !slices.ContainsFunc(within, overrides) {
				inner = append(inner, member)
			}
		}
	}
	if len(inner) == 0 {
		return objects[:1]
	}
	return mergeMapping(inner, depth+1, "")
}

// joinItems makes a list of the items that replace a JSON list, unless they have a gap.
func joinItems(items []part, replaced part) []part {
	start := len(steps(replaced.names))
	relative := slices.Clone(items)
	for i, item := range items {
		way := steps(item.names)
		relative[i].names = way[min(start, len(way)):]
	}
	list, ok := assemble(relative)
	if !ok {
		return items
	}
	depth := len(replaced.names) - 1
	for _, item := range items {
		item.names = item.names[depth:]
		indexes := strings.TrimPrefix(item.names[0], replaced.names[depth])
		replaced.joined = append(replaced.joined, item.descend(indexes))
	}
	replaced.value = list
	replaced.layer = strongest(items)
	replaced.secret = slices.ContainsFunc(items, part.isSecret)
	return []part{replaced}
}

// steps tells members from items: "a[0]" and "b" become ".a", "[0]" and ".b".
func steps(names []string) []string {
	var way []string
	for _, name := range names {
		indexes := trailingIndexes.FindString(name)
		way = append(way, "."+strings.TrimSuffix(name, indexes))
		way = append(way, indexPattern.FindAllString(indexes, -1)...)
	}
	return way
}

// assemble takes parts whose names are steps. It fails unless they are one
// value, the members of a mapping, or all items of a list.
func assemble(parts []part) (value any, ok bool) {
	if slices.ContainsFunc(parts, part.isHere) {
		return parts[0].value, len(parts) == 1
	}
	groups := map[string][]part{}
	for _, p := range parts {
		groups[p.names[0]] = append(groups[p.names[0]], p.descend(""))
	}
	members, items := map[string]any{}, map[string]any{}
	for step, group := range groups {
		if value, ok = assemble(group); !ok {
			return nil, false
		}
		if name, isMember := strings.CutPrefix(step, "."); isMember {
			members[name] = value
		} else {
			items[step] = value
		}
	}
	if len(items) == 0 {
		return members, true
	}
	list := make([]any, len(groups))
	for index := range list {
		if list[index], ok = items[itemName("", index)]; !ok {
			return nil, false
		}
	}
	return list, true
}
