-- Version 1. A column with a class name in its comment holds that class as JSON.
CREATE TABLE clusters (
    id INTEGER PRIMARY KEY,
    identity TEXT NOT NULL  -- Identity, with the members of all its runs
);
CREATE TABLE states (
    id INTEGER PRIMARY KEY,  -- a hash of the state
    state TEXT NOT NULL  -- State
);
CREATE TABLE runs (
    name TEXT NOT NULL,
    started REAL NOT NULL,
    drill TEXT NOT NULL,
    cluster INTEGER NOT NULL REFERENCES clusters,
    state INTEGER NOT NULL REFERENCES states,
    run TEXT NOT NULL,  -- Run
    PRIMARY KEY (name, started, drill)
);
CREATE INDEX runs_of_drill ON runs (cluster, drill, started, name);
-- An acceptance refers to the first slower run, so that it keeps its meaning in a merged history.
CREATE TABLE acceptances (
    name TEXT NOT NULL,
    started REAL NOT NULL,
    drill TEXT NOT NULL,
    measure TEXT NOT NULL,
    kind TEXT NOT NULL,
    detected REAL NOT NULL,
    acceptance TEXT NOT NULL,  -- Acceptance
    PRIMARY KEY (name, started, drill, measure, kind)
);
-- Derived from runs.
CREATE TABLE detectors (
    cluster INTEGER NOT NULL REFERENCES clusters,
    drill TEXT NOT NULL,
    measure TEXT NOT NULL,
    kind TEXT NOT NULL,
    detector TEXT NOT NULL,  -- Detector
    PRIMARY KEY (cluster, drill, measure, kind)
);
-- The runs that have started a drill, and have not been added yet.
CREATE TABLE unfinished (directory TEXT PRIMARY KEY)
