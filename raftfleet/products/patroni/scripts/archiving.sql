-- Whether WAL is archived with a command or with a library. `archive_library` exists since PostgreSQL 15.
SELECT json_build_object(
    'on', current_setting('archive_mode') <> 'off' AND coalesce(current_setting('archive_library', TRUE), '') = '',
    'library', current_setting('archive_mode') <> 'off' AND current_setting('archive_library', TRUE) <> '',
    'command', current_setting('archive_command')
);
