package checkpoint

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
)

// This file has version 2 of the metadata, which is version 1 compressed as a whole:
//
//	metadata = base64(packedVersion, DEFLATE(the bytes of version 1, with their checksum))
//
// It is shorter than version 1 with compressed rollups, because the hashes that all window sizes share are stored only
// once. Compressing takes time, so it is only written where version 1 does not fit (shrink.go).

const packedVersion = 2

// pack converts metadata from version 1 to version 2.
func pack(metadata string, compressor *flate.Writer) string {
	b, _ := base64.StdEncoding.DecodeString(metadata) // The caller has just encoded it.
	return base64.StdEncoding.EncodeToString(deflate(packedVersion, b, compressor))
}

// deflate returns a tag, followed by the compressed form of some bytes.
func deflate(tag byte, b []byte, compressor *flate.Writer) []byte {
	compressed := bytes.NewBuffer([]byte{tag})
	compressor.Reset(compressed)
	// A buffer accepts all writes, so these calls cannot fail.
	_, _ = compressor.Write(b)
	_ = compressor.Close()
	return compressed.Bytes()
}

// unpack returns the bytes of version 1 for those of either version, or nil if they are damaged.
func unpack(b []byte) []byte {
	if len(b) == 0 || b[0] != packedVersion {
		return b
	}
	// Anything longer is cut off, and then fails its checksum.
	most := int64(base64.StdEncoding.DecodedLen(MaxMetadata))
	inflated, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(b[1:])), most))
	if err != nil {
		return nil
	}
	return inflated
}
