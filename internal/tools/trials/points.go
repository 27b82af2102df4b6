//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// failVariable tells a worker where to fail: POINT:N[:MODE]. Only builds with the tag
// failpoints read it (cmd/aggrun/failpoints.go).
const failVariable = "AGGRUN_FAIL"

// points builds the aggrun that fails on demand, and returns the names of its points.
// aggrun lists them when it is given an unknown one.
func (s *stage) points(ctx context.Context, p *pipeline) (names []string, err error) {
	if s.failing, err = s.build(ctx, "aggrun-failing", "failpoints"); err != nil {
		return nil, err
	}
	asked, err := s.startWith([]string{failVariable + "=?"}, "points", s.failing, "run", "-f", p.path)
	if err != nil {
		return nil, err
	}
	_ = asked.wait(ctx) // it refuses the point, and ends
	_, list, ok := strings.Cut(asked.said(1), "want one of ")
	if !ok {
		return nil, fmt.Errorf("aggrun with failpoints does not list them: %s", asked.said(5))
	}
	return strings.Split(list, ", "), nil
}

// round returns every point once, and one random kill for each three points, in random
// order. The first is a random kill.
func round(random *rand.Rand, points []string) (kills []string) {
	kills = append(slices.Clone(points), make([]string, max(1, len(points)/3))...)
	random.Shuffle(len(kills), func(i, j int) { kills[i], kills[j] = kills[j], kills[i] })
	first := slices.Index(kills, "")
	kills[0], kills[first] = kills[first], kills[0]
	return kills
}

// schedule returns n kills, round after round: the point of each kill, or "" for a random
// kill.
func schedule(random *rand.Rand, points []string, n int) (kills []string) {
	for len(kills) < n {
		kills = append(kills, round(random, points)...)
	}
	return kills[:n]
}

// passing chooses the passing of a point at which a worker fails. Before it fails in a
// commit, some commits may succeed. But a worker takes over its transactional id, and
// reads the group's offsets, only once.
func passing(random *rand.Rand, point string) string {
	n := 1
	if !slices.Contains([]string{"fenced", "joining", "joined", "synced", "located", "replaying"}, point) {
		n += 1 + random.IntN(4)
	}
	return fmt.Sprintf("%s:%d", point, n)
}

// pointOf returns the name of the point in a text that passing made.
func pointOf(text string) string {
	name, _, _ := strings.Cut(text, ":")
	return name
}
