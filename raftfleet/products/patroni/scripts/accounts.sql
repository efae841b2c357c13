-- The roles, with digests of their password hashes. The list is empty on a replica that is delayed on purpose.
SELECT
    coalesce(json_agg(json_build_object(
        'kind', 'role',
        'name', rolname,
        'temporary', (rolvaliduntil BETWEEN now() - interval '1 hour' AND now() + interval '1 day') IS TRUE,
        'password', encode(sha256(convert_to(coalesce(rolpassword, ''), 'UTF8')), 'hex')
    )), '[]') AS accounts
FROM pg_authid
WHERE
    rolname !~ '^pg_'
    AND (NOT pg_is_in_recovery() OR coalesce(current_setting('recovery_min_apply_delay', TRUE), '0') = '0');
