// Package status defines the state that a process reports about its running pipelines. Package worker/monitor collects
// it, and package dashboard turns it into metrics, health checks and the web page. The types here are plain data, so
// those two packages do not have to import each other. A few functions interpret the data: Lag and Follow measure
// progress, and Explain says why records were left out of the results.
//
// Begin with Pipeline. It is a snapshot that the caller may keep, because its slices and maps are never modified. The
// next snapshot gets new ones.
package status
