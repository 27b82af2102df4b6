package member

import (
	"bytes"
	"compress/flate"
	"encoding/json"
)

// This file encodes what the members of a group and its leader tell each other in a rebalance, in the user data of
// Kafka's consumer protocol. Workers of two successive releases share a group during an upgrade, so both must be able to
// parse the JSON.

// userData is sent in both directions. A member sends all fields but Moving and Roster when it joins. The leader
// answers each member with those two, with the counts, and with the version of the pipeline that gets the partitions.
type userData struct {
	Counts  map[string]int32 `json:"counts,omitempty"` // the number of partitions of each source topic
	version                  // of the pipeline
	Loaded  int64            `json:"loaded,omitempty"`  // when the member loaded that version, in ns since the epoch
	Worker  string           `json:"worker,omitempty"`  // the instance name of the member's process
	Packed  []byte           `json:"packed,omitempty"`  // the JSON of Counts, compressed; it is sent instead of Counts
	Unpacks bool             `json:"unpacks,omitempty"` // always set; without it, a leader of 0.9.0 does not compress the counts
	Moving  bool             `json:"moving,omitempty"`  // see engine.Synced

	// lostworkers.go explains these two.
	SignsOff bool     `json:"signs_off,omitempty"` // the member signs off before it leaves the group
	Roster   []string `json:"roster,omitempty"`    // the instance names of all members that do so
}

// packAboveBytes is the size of the counts' JSON up to which compressing it is not worthwhile.
const packAboveBytes = 4096

// encode returns the JSON, with the counts compressed if there are many. That keeps a group with thousands of topics
// within the size that brokers accept.
func (d userData) encode() []byte {
	counts, _ := json.Marshal(d.Counts) // A map of numbers always marshals.
	if len(counts) > packAboveBytes {
		// None of these calls can fail: the level is valid, and a buffer accepts everything.
		var packed bytes.Buffer
		w, _ := flate.NewWriter(&packed, flate.BestCompression)
		_, _ = w.Write(counts)
		_ = w.Close()
		d.Counts = nil
		d.Packed = packed.Bytes()
	}
	text, _ := json.Marshal(d) // These types always marshal.
	return text
}

// decodeUserData reads either form, and returns the counts in Counts. Empty text gives empty user data.
func decodeUserData(text []byte) (userData, error) {
	var d userData
	if len(text) == 0 {
		return d, nil
	}
	if err := json.Unmarshal(text, &d); err != nil {
		return d, err
	}
	if len(d.Packed) == 0 {
		return d, nil
	}
	unpacked := flate.NewReader(bytes.NewReader(d.Packed))
	err := json.NewDecoder(unpacked).Decode(&d.Counts)
	return d, err
}
