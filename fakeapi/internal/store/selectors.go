package store

import (
	"hash/crc32"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/storage"
)

// attributes are the labels and fields by which clients can select an object.
type attributes struct {
	labels labels.Set
	fields fields.Set
}

// match returns the object of an entry, and reports whether it matches a predicate. As in a watch
// cache, all predicates of a resource must have the same GetAttrs.
func (r *Resource) match(e *entry, predicate *storage.SelectionPredicate) (Version, bool, error) {
	decoded, err := r.decoding(e)
	if err != nil {
		return Version{}, false, err
	}
	version := r.version(e, decoded.object)
	if predicate.Empty() {
		return version, true, nil
	}
	if predicate.ShardSelector != nil {
		if isInShard, err := predicate.MatchesSharding(decoded.object); err != nil || !isInShard {
			return version, false, nil
		}
	}
	known := decoded.attributes.Load()
	if known == nil {
		known = &attributes{}
		if known.labels, known.fields, err = predicate.GetAttrs(decoded.object); err != nil {
			return version, false, nil // an object without the attributes does not match
		}
		decoded.attributes.Store(known)
		if !r.config.DecodeEachGet {
			e.labels.Store(uint64(maskOf(known.labels)))
		}
	}
	return version, predicate.MatchesObjectAttributes(known.labels, known.fields), nil
}

// labelMask is a Bloom filter of labels. With it, a list skips most objects that its selector does
// not match, without reading them. 0 means that the labels are unknown.
//
// An object has the same labels in all API versions, unless a conversion webhook changes them. So a
// Resource with Config.DecodeEachGet uses no masks.
type labelMask uint64

// knownLabels is set in the mask of each object.
const knownLabels labelMask = 1

func maskOf(set labels.Set) labelMask {
	mask := knownLabels
	for key, value := range set {
		hash := crc32.ChecksumIEEE([]byte(key + "=" + value))
		mask |= 1<<(hash%64) | 1<<(hash/64%64)
	}
	return mask
}

// lacks reports whether an object certainly lacks one of the required labels.
func (m labelMask) lacks(required labelMask) bool { return m != 0 && m&required != required }

// requiredLabels returns the mask of the labels that each object has if it matches a predicate.
func (r *Resource) requiredLabels(predicate *storage.SelectionPredicate) labelMask {
	if predicate.Label == nil || r.config.DecodeEachGet {
		return 0
	}
	required := labels.Set{}
	requirements, _ := predicate.Label.Requirements()
	for _, requirement := range requirements {
		if value, ok := predicate.Label.RequiresExactMatch(requirement.Key()); ok {
			required[requirement.Key()] = value
		}
	}
	return maskOf(required)
}
