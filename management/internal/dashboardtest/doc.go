// Package dashboardtest tests the dashboard of package management in a browser. It is a separate
// module, so that users of Troupe don't depend on the browser automation library.
//
// The HTML report that testkit/simtest writes for a failing seed is also tested here.
//
// The tests need Chromium. If it is missing, they are skipped with installation instructions, or
// fail if CI=true. With -artifacts, they save a screenshot of every page.
package dashboardtest
