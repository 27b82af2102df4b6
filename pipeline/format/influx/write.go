package influx

import (
	"encoding/json"
	"errors"

	"github.com/aggrun/aggrun/pipeline/format"
)

// Writers makes the writer of line protocol. It takes a line as it is, or lines in a string of JSON.
func Writers(format.Writing) ([]format.Writer, error) {
	return []format.Writer{{Append: appendRecord}}, nil
}

func appendRecord(dst, data []byte) ([]byte, error) {
	var lines string
	switch {
	case !json.Valid(data):
		return append(dst, data...), nil
	case json.Unmarshal(data, &lines) != nil:
		return nil, errors.New("found JSON, but the source has `format: influx` and expects line protocol, " +
			`such as "cpu,host=a idle=97.5"`)
	}
	return append(dst, lines...), nil
}
