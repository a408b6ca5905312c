package confman

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	defaultAddress   = "http://127.0.0.1:7400"
	defaultDevFolder = "confman-data"
)

var (
	addressPattern = regexp.MustCompile(`^(https?://)?(?:\[[\da-fA-F:.]+\]|[\w.-]+)(?::(\d+))?/?$`)
	memberID       = regexp.MustCompile(`(?m)^\s*id\s*=\s*(\d+)`)
	memberURL      = regexp.MustCompile(`(?m)^\s*url\s*=\s*["']([^"']+)["']`)
)

// cluster says where the nodes are. Only "confman dev" brings a key and an authority.
type cluster struct {
	addresses []string
	key       string
	ca        string
}

func findCluster(o *options) (cluster, error) {
	switch {
	case o.addresses != "":
		return clusterAt(o.addresses)
	case o.dev != "":
		return devCluster(o.dev)
	case variable("CONFMAN_PROFILE") != "":
		return cluster{}, errorf(ErrInvalid,
			"CONFMAN_PROFILE is %q, but the Go SDK reads no profiles: unset it, and set CONFMAN_ADDRESS and CONFMAN_KEY_FILE",
			variable("CONFMAN_PROFILE"))
	case variable("CONFMAN_ADDRESS") != "":
		return clusterAt(variable("CONFMAN_ADDRESS"))
	case variable("CONFMAN_DEV") != "":
		return devCluster(variable("CONFMAN_DEV"))
	case isRegular(filepath.Join(defaultDevFolder, "dev.json")):
		return devCluster(defaultDevFolder)
	default:
		return clusterAt(defaultAddress)
	}
}

func clusterAt(list string) (cluster, error) {
	var addresses []string
	for text := range strings.SplitSeq(list, ",") {
		address, ok := baseURL(strings.TrimSpace(text))
		if !ok {
			if at := strings.LastIndex(text, "@"); at >= 0 {
				text = "..." + text[at:] // It may have a password.
			}
			return cluster{}, errorf(ErrInvalid, "invalid address %q: expected one like http://10.0.0.1:7400", text)
		}
		if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return cluster{addresses: addresses}, nil
}

func baseURL(address string) (string, bool) {
	match := addressPattern.FindStringSubmatch(address)
	if match == nil {
		return "", false
	}
	scheme, port := match[1], match[2]
	if _, err := strconv.ParseUint(port, 10, 16); err != nil && (port != "" || scheme == "") {
		return "", false
	}
	if scheme == "" {
		address = "http://" + address
	}
	return strings.TrimSuffix(address, "/"), true
}

func devCluster(folder string) (cluster, error) {
	text, err := readText(filepath.Join(folder, "dev.json"))
	if err != nil {
		return cluster{}, err
	}
	var dev struct {
		Format   int
		Nodes    int
		AdminKey string
	}
	if json.Unmarshal(text, &dev) != nil || dev.Format != 1 || dev.Nodes < 1 {
		return cluster{}, errorf(ErrInvalid, "the `confman dev` cluster in %s has an unknown format", folder)
	}
	var addresses []string
	for node := 1; node <= dev.Nodes; node++ {
		address, err := devAddress(folder, node)
		if err != nil {
			return cluster{}, err
		}
		addresses = append(addresses, address)
	}
	found, err := clusterAt(strings.Join(addresses, ","))
	found.key = dev.AdminKey
	if ca := filepath.Join(folder, "tls", "authority.pem"); isRegular(ca) {
		found.ca = ca
	}
	return found, err
}

// devAddress reads the tables as "confman dev" writes them. The standard library has no TOML parser.
func devAddress(folder string, node int) (string, error) {
	path := filepath.Join(folder, fmt.Sprintf("node-%d", node), "node.toml")
	text, err := readText(path)
	if err != nil {
		return "", err
	}
	for _, member := range strings.Split(string(text), "[[members]]")[1:] {
		id := memberID.FindStringSubmatch(member)
		address := memberURL.FindStringSubmatch(member)
		if id != nil && address != nil && id[1] == strconv.Itoa(node) {
			return address[1], nil
		}
	}
	return "", errorf(ErrInvalid, "%s has no [[members]] with the url of node %d: set CONFMAN_ADDRESS", path, node)
}
