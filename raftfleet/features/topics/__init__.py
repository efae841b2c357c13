"""Measures whether the application's own topics, queues and streams were available during a drill."""
