// Consul's own client, as consul-template, confd and koanf use it.
// consul_api.py provides the node, and the variables of consul.md.
package consul

import (
	"errors"
	"net/http"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// must ends the tests at an error.
func must[Result, Meta any](result Result, meta Meta, err error) (Result, Meta) {
	if err != nil {
		panic(err)
	}
	return result, meta
}

func connect(t *testing.T) *api.KV {
	t.Helper()
	config := api.DefaultConfig()
	if config.Token == "" {
		t.Fatal("there is no test node: run scripts/clients test")
	}
	client, err := api.NewClient(config)
	if err != nil {
		t.Fatal(err)
	}
	return client.KV()
}

func confman(t *testing.T, arguments ...string) {
	t.Helper()
	if output, err := exec.Command("./confman", arguments...).CombinedOutput(); err != nil {
		t.Fatalf("confman %v: %v: %s", arguments, err, output)
	}
}

func expectValue(t *testing.T, pair *api.KVPair, value string) {
	t.Helper()
	if pair == nil || string(pair.Value) != value {
		t.Fatalf("got %+v, wanted the value %q", pair, value)
	}
}

// inherit lets the namespace inherit size=4, and returns the name of that key.
func inherit(t *testing.T, namespace string) string {
	t.Helper()
	confman(t, "set", namespace+"-base", "size", "4")
	confman(t, "namespaces", "set", namespace, "--parent", namespace+"-base")
	return namespace + "/size"
}

func TestCasTakesTheHeaderOfAnInheritedKey(t *testing.T) {
	kv := connect(t)
	name := inherit(t, "cas")
	_, meta := must(kv.Get(name, nil))
	write := &api.KVPair{Key: name, Value: []byte("5"), ModifyIndex: meta.LastIndex}
	if written, _ := must(kv.CAS(write, nil)); !written {
		t.Fatal("the current index was refused")
	}
	if written, _ := must(kv.CAS(write, nil)); written {
		t.Fatal("an old index was accepted")
	}
	pair, _ := must(kv.Get(name, nil))
	expectValue(t, pair, "5")
}

func TestAWaitOnModifyIndexBlocks(t *testing.T) {
	kv := connect(t)
	name := inherit(t, "wait")
	pair, _ := must(kv.Get(name, nil))
	options := &api.QueryOptions{WaitIndex: pair.ModifyIndex, WaitTime: 400 * time.Millisecond}
	// A slow machine can only make the wait longer.
	if _, meta := must(kv.Get(name, options)); meta.RequestTime < options.WaitTime/2 {
		t.Fatalf("the wait ended after %v without a change", meta.RequestTime)
	}
}

func TestEachNewValueHasOneHigherIndex(t *testing.T) {
	kv := connect(t)
	confman(t, "set", "older", "size", "3")
	name := inherit(t, "follow")
	last, _ := must(kv.Get(name, nil))
	for _, step := range []struct {
		command []string
		value   string
	}{
		{[]string{"set", "follow-base", "size", "5"}, "5"},
		{[]string{"set", "follow", "size", "6"}, "6"},
		{[]string{"delete", "follow", "size"}, "5"},
		{[]string{"namespaces", "set", "follow", "--parent", "older", "--parent", "follow-base"}, "3"},
		{[]string{"delete", "older", "size"}, "5"},
	} {
		confman(t, step.command...)
		pair, meta := must(kv.Get(name, &api.QueryOptions{WaitIndex: last.ModifyIndex}))
		expectValue(t, pair, step.value)
		if pair.ModifyIndex <= last.ModifyIndex || pair.ModifyIndex != meta.LastIndex {
			t.Fatalf("%v: ModifyIndex went from %d to %d, and the header has %d",
				step.command, last.ModifyIndex, pair.ModifyIndex, meta.LastIndex)
		}
		last = pair
	}
}

func TestASlashTooManyFindsTheKey(t *testing.T) {
	kv := connect(t)
	confman(t, "set", "ferry/prod", "size", "4")
	for _, name := range []string{"ferry/prod//size", "ferry//prod/size", "//ferry/prod/size"} {
		pair, _ := must(kv.Get(name, nil))
		expectValue(t, pair, "4")
	}
	if pairs, _ := must(kv.List("ferry/prod//", nil)); len(pairs) != 1 {
		t.Fatalf("the list has %v", pairs)
	}
}

func TestMigratedKeysKeepTheirNames(t *testing.T) {
	kv := connect(t)
	confman(t, "import", "export.json")
	pair, _ := must(kv.Get("config/shop/db/host", nil))
	expectValue(t, pair, "h")
	for _, prefix := range []string{"config", "config/shop", "config/shop/"} {
		pairs, _ := must(kv.List(prefix, &api.QueryOptions{AllowStale: true, WaitTime: time.Minute}))
		if len(pairs) != 1 || pairs[0].Key != pair.Key {
			t.Fatalf("%s lists %v", prefix, pairs)
		}
	}
}

func TestWritesListsAndDeletes(t *testing.T) {
	kv := connect(t)
	for _, name := range []string{"tree/a", "tree/sub/b"} {
		if _, err := kv.Put(&api.KVPair{Key: name, Value: []byte("ä")}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if keys, _ := must(kv.Keys("tree/", "/", nil)); !slices.Equal(keys, []string{"tree/a", "tree/sub/"}) {
		t.Fatalf("the keys are %v", keys)
	}
	if _, err := kv.DeleteTree("tree/", nil); err != nil {
		t.Fatal(err)
	}
	if pair, _ := must(kv.Get("tree/sub/b", nil)); pair != nil {
		t.Fatalf("%+v was not deleted", pair)
	}
}

func TestAWrongTokenIsAnError(t *testing.T) {
	_, _, err := connect(t).Get("tree/a", &api.QueryOptions{Token: "wrong"})
	var status api.StatusError
	if !errors.As(err, &status) || status.Code != http.StatusForbidden {
		t.Fatalf("got %v", err)
	}
}
