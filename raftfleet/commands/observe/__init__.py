"""`raftfleet observe`: runs the sequence of a drill around a procedure of the user."""
