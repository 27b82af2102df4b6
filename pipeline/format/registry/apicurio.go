package registry

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// This file finds schemas by global ids, which only Apicurio's own API has. Its versions 2 and 3 both offer
// the API v2.

type apicurio struct{ *Client }

// byGlobalID returns a schema whose references are for follow.
func (a apicurio) byGlobalID(ctx context.Context, id int32) (s sr.Schema, err error) {
	path := fmt.Sprint("/ids/globalIds/", id)
	if s.Schema, err = a.text(ctx, path, ""); err != nil { // first: a search does not tell an id that is unknown yet
		return s, err
	}
	switch s.Type, err = a.typeOf(ctx, id); {
	case err != nil:
	case s.Type == sr.TypeAvro: // the registry can put the types that it refers to into its text
		s.Schema, err = a.text(ctx, path, "dereference=true")
	default:
		s.References, err = a.references(ctx, path)
	}
	return s, err
}

// typeOf returns the type of a schema, which only a search tells. Where that is not permitted, or does not know
// global ids, Avro can still be read.
func (a apicurio) typeOf(ctx context.Context, id int32) (kind sr.SchemaType, err error) {
	var found struct{ Artifacts []struct{ Type string } }
	err = a.get(ctx, "/search/artifacts", fmt.Sprint("globalId=", id), &found)
	if err != nil && !hasStatus(err, http.StatusNotFound, http.StatusForbidden, http.StatusUnauthorized) {
		return kind, err
	}
	if len(found.Artifacts) != 1 {
		return sr.TypeAvro, nil
	}
	if name := found.Artifacts[0].Type; kind.UnmarshalText([]byte(name)) != nil {
		return kind, &SchemaError{fmt.Errorf("the schema is of type %.40s, which is not supported", name)}
	}
	return kind, nil
}

func (a apicurio) text(ctx context.Context, path, query string) (string, error) {
	var text []byte
	err := a.get(ctx, path, query, &text)
	return string(text), err
}

// references returns those of the schema at a path. The subject of each is the path of its schema.
func (a apicurio) references(ctx context.Context, path string) (all []sr.SchemaReference, err error) {
	var refs []struct{ GroupID, ArtifactID, Version, Name string }
	err = a.get(ctx, path+"/references", "", &refs)
	for _, ref := range refs {
		all = append(all, sr.SchemaReference{Name: ref.Name, Subject: fmt.Sprintf("/groups/%s/artifacts/%s/versions/%s",
			url.PathEscape(cmp.Or(ref.GroupID, "default")), url.PathEscape(ref.ArtifactID), url.PathEscape(ref.Version))})
	}
	return all, err
}

// follow is a follower.
func (a apicurio) follow(ctx context.Context, ref sr.SchemaReference) (s sr.Schema, err error) {
	if s.Schema, err = a.text(ctx, ref.Subject, ""); err == nil {
		s.References, err = a.references(ctx, ref.Subject)
	}
	if hasStatus(err, http.StatusNotFound) {
		err = &SchemaError{fmt.Errorf("the schema refers to %s, %w", ref.Subject, errUnknown)}
	}
	return s, err
}

func (a apicurio) get(ctx context.Context, path, query string, into any) error {
	own, err := sr.NewClient(append(slices.Clone(a.client.Opts()), sr.URLs(a.access.Root()), sr.PreReq(func(req *http.Request) error {
		req.URL.RawQuery = query
		req.Header.Set("Accept", "*/*")
		return nil
	}))...)
	if err != nil {
		return err
	}
	return own.Do(ctx, http.MethodGet, "/apis/registry/v2"+path, nil, into)
}
