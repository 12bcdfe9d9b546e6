// Package dashboardtest tests the dashboard of package management in a browser. It is a separate
// module, so that users of Troupe don't depend on the browser automation library.
//
// The HTML report that testkit/simtest writes for a failing seed is also tested here. So are the
// typed routes of module httpapi, as a page of another origin uses them; those tests also need
// PostgreSQL, and docs/guides/browsers.md shows excerpts from them.
//
// The tests need Chromium. If it is missing, they are skipped with installation instructions, or
// fail if CI=true. With -artifacts, they save a screenshot of every page.
package dashboardtest
