package confman

// This file decides which field gets which key.

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// separators divide the words of a name. Dots occur in the names of a flat view.
const separators = "_-."

var (
	wordBoundary = regexp.MustCompile(`([a-z\d])([A-Z])|([A-Z])([A-Z][a-z]{2})`)
	leadingIndex = regexp.MustCompile(`^(?:\[(\d+)\]|(\d+)(?:[_.-]|$))`)
)

// fold removes what makes no difference between two names.
func fold(name string) string { return strings.Map(foldRune, name) }

func foldRune(char rune) rune {
	if strings.ContainsRune(separators, char) {
		return -1
	}
	return unicode.ToLower(char)
}

func snakeCase(name string) string {
	return strings.ToLower(wordBoundary.ReplaceAllString(name, "${1}${3}_${2}${4}"))
}

// cutWords removes the leading words of name if they fold to folded.
// "DB_MAX_CONNS" without "db" is "_MAX_CONNS", and "hosts[0]" without "hosts" is "[0]".
func cutWords(name, folded string) (rest string, ok bool) {
	for at, char := range name {
		if folded == "" {
			return name[at:], strings.ContainsRune(separators+"[", char)
		}
		if char = foldRune(char); char < 0 {
			continue
		}
		wanted, size := utf8.DecodeRuneInString(folded)
		if char != wanted {
			return "", false
		}
		folded = folded[size:]
	}
	return "", folded == ""
}

// cutIndex removes the index from the start of "[0][1]", "0_HOST" or "0".
func cutIndex(name string) (index int, rest string, ok bool) {
	match := leadingIndex.FindStringSubmatch(name)
	if match == nil {
		return 0, "", false
	}
	index, err := strconv.Atoi(match[1] + match[2])
	return index, strings.TrimLeft(name[len(match[0]):], separators), err == nil
}

// claim is what one field takes of a part.
type claim struct {
	field int
	parts []part
}

// claims returns the fields that take p, and the length of their first name.
// The longest name wins, so CACHE_TTL fills CacheTTL and not the map Cache.
func (s *schema) claims(p part) (claims []claim, longest int) {
	for i, f := range s.fields {
		parts, length := f.take(p)
		if len(parts) == 0 || length < longest {
			continue
		}
		if length > longest {
			claims = nil
			longest = length
		}
		claims = append(claims, claim{i, parts})
	}
	return claims, longest
}

func (f field) take(p part) (parts []part, nameLength int) {
	target := f.schema.pointee()
	if !f.isEmbedded() {
		return follow(p, f.segments, target), len(f.segments[0])
	}
	if claims, length := target.claims(p); claims != nil {
		return []part{p}, length
	}
	return nil, 0
}

// follow returns what p has at the end of the segments.
func follow(p part, segments []string, target *schema) []part {
	if len(segments) == 0 {
		return []part{p}
	}
	if p.isHere() {
		// A dotted tag can lead into a value. Other values than objects have nothing there.
		members, _ := membersOf(p)
		var found []part
		for _, member := range members {
			found = append(found, follow(member, segments, target)...)
		}
		return found
	}
	name := p.names[0]
	rest, ok := cutWords(name, segments[0])
	if !ok {
		return nil
	}
	p = p.descend(strings.TrimLeft(rest, separators))
	if len(segments) == 1 && p.isRest && !target.takesRest(p, name, rest[0]) {
		return nil
	}
	return follow(p, segments[1:], target)
}

// takesRest tells POOL_SIZE, which belongs into the field Pool, from a key that only begins alike.
func (s *schema) takesRest(p part, name string, separator byte) bool {
	if separator == '[' {
		return true
	}
	switch s.form {
	case formStruct:
		claims, _ := s.claims(p)
		return claims != nil
	case formList:
		_, _, ok := cutIndex(p.names[0])
		return ok
	case formMap, formAny:
		// A map would take anything, so the name must look like a variable.
		return separator == '.' || name == strings.ToUpper(name)
	case formJSON:
		return separator == '.'
	default:
		return false
	}
}

// mapKey returns the key that p has in a map, and the rest of its first name.
// It fails for a name like SHARDS_EU_NOTE, which ends in no field.
func mapKey(p part, elem *schema) (key, rest string, ok bool) {
	name := p.names[0]
	if inner, ok := strings.CutPrefix(name, "["); ok && p.isRest {
		if key, rest, ok = strings.Cut(inner, "]"); ok {
			return key, strings.TrimPrefix(rest, "."), true
		}
	}
	switch elem = elem.pointee(); elem.form {
	case formList, formMap:
		if at := strings.Index(name, "["); at > 0 && strings.HasSuffix(name, "]") {
			return name[:at], name[at:], true
		}
	case formStruct:
		if _, isMapping := membersOf(p.descend("")); isMapping || !p.isRest {
			break
		}
		// In SHARDS_EU_WEST_HOST, the key ends where a field begins.
		for at, char := range name {
			rest = strings.TrimLeft(name[at:], separators)
			if foldRune(char) < 0 && rest != "" && elem.takesRest(p.descend(rest), name, name[at]) {
				return name[:at], rest, true
			}
		}
		return "", "", false
	}
	return name, "", true
}

// areAlike reports whether parts fill all required fields, and some field that sibling fills too.
func (s *schema) areAlike(parts, sibling []part) bool {
	own, other := s.filledBy(parts), s.filledBy(sibling)
	sharesField := false
	for i, f := range s.fields {
		if f.required && !own[i] {
			return false
		}
		sharesField = sharesField || own[i] && other[i]
	}
	return sharesField
}

func (s *schema) filledBy(parts []part) map[int]bool {
	filled := map[int]bool{}
	pieces, _ := takeApart(parts, membersOf, "", "")
	for _, p := range pieces {
		claims, _ := s.claims(p)
		for _, claim := range claims {
			filled[claim.field] = true
		}
	}
	return filled
}
