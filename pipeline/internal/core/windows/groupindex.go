package windows

import (
	"encoding/binary"
	"hash/maphash"
	mathbits "math/bits"
)

// groupIndex finds the group of a key. It lasts from batch to batch, so that the states of a group
// in all panes share it.
type groupIndex struct {
	groups []*group
	hashTable
	seed        maphash.Seed
	salt        [2]uint64 // of the hash of short keys, by seed
	keyBytes    int       // of keys
	singleValue bool      // a key is one value, without its length
}

// The index may grow to these bounds, however few group states are held. A group state keeps its
// group even when the index has forgotten it.
const (
	maxIndexedGroups = 1 << 16
	maxIndexedBytes  = 4 << 20 // bytes
)

// maxCachedNames is how many groups keep the key of their results. It takes more memory than the group.
const maxCachedNames = 1 << 14

// shouldForget reports whether it is time to forget all groups: there are many, and more than twice as
// many as group states. Forgetting groups that are in open windows would not help, since their
// next record brings them back.
func (n *groupIndex) shouldForget(held int) bool {
	return (len(n.groups) >= maxIndexedGroups || n.keyBytes >= maxIndexedBytes) && len(n.groups) > 2*held
}

func (n *groupIndex) clear() { *n = groupIndex{seed: n.seed, singleValue: n.singleValue} }

// groupOf gives the group that key identifies.
func (n *groupIndex) groupOf(key []byte) *group {
	if len(n.slots) == 0 {
		n.salt = [2]uint64{maphash.String(n.seed, "first"), maphash.String(n.seed, "last")}
		n.slots = make([]hashSlot, firstSlots)
	}
	hash, skip := uint32(n.hash(key)), 0
	if n.singleValue {
		skip = lengthBytes
	}
	for steps := uint32(0); ; steps++ {
		s := n.at(hash, steps)
		if s.item == 0 {
			return n.addGroup(key, hash)
		}
		if s.hash == hash {
			if g := n.groups[s.item-1]; string(g.id[skip:]) == string(key) {
				return g
			}
		}
	}
}

// firstSlots leaves most slots free while groups are few, so that a search mostly takes one step.
const firstSlots = 1024

// hash gives the hash of a key. The usual key, an integer or a short text, is read as two words
// that may overlap. Each is mixed with an unknown salt, so that nobody can choose keys with
// equal hashes. Then their product is folded (wyhash, Wang Yi).
func (n *groupIndex) hash(key []byte) uint64 {
	var first, last uint64
	switch k := len(key); {
	case 8 <= k && k <= 16:
		first, last = binary.LittleEndian.Uint64(key), binary.LittleEndian.Uint64(key[k-8:])
	case 4 <= k && k < 8:
		first, last = uint64(binary.LittleEndian.Uint32(key)), uint64(binary.LittleEndian.Uint32(key[k-4:]))
	default:
		return maphash.Bytes(n.seed, key)
	}
	high, low := mathbits.Mul64(first^n.salt[0], last^n.salt[1])
	return high ^ low
}

func (n *groupIndex) addGroup(key []byte, hash uint32) *group {
	g := &group{id: n.id(key), skipNameCache: len(n.groups) >= maxCachedNames}
	n.groups = append(n.groups, g)
	n.add(hash, len(n.groups))
	n.keyBytes += len(key)
	return g
}

func (n *groupIndex) id(key []byte) groupID {
	if !n.singleValue {
		return groupID(key)
	}
	return groupID(append(binary.BigEndian.AppendUint32(nil, uint32(len(key))), key...))
}
