using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Replaces functions of the migrations with faster ones that return the same results.</summary>
/// <remarks>This is not a migration, because older versions refuse a schema with one that they do not know.</remarks>
internal static class PostgresFunctions
{
    /// <summary>
    /// Migration 11 defines this function in SQL, whose plan cannot use the arguments and so locks every partition of every
    /// chain. A dynamic statement is planned with its values, and locks one.
    /// </summary>
    private const string PageBytes = """
        CREATE OR REPLACE FUNCTION opsync_page_bytes(chain bigint, page bigint) RETURNS bigint
        LANGUAGE plpgsql SET search_path FROM CURRENT AS $body$
        DECLARE
          heights bigint := (SELECT page_length FROM opsync_chains WHERE chain_id = chain);
          total bigint;
        BEGIN
          EXECUTE 'SELECT coalesce(sum(length), 0) FROM opsync_canonical WHERE chain_id = $1 AND number BETWEEN $2 AND $3'
            INTO total USING chain, page * heights, least((page + 1)::numeric * heights - 1, 9223372036854775807)::bigint;
          RETURN total;
        END $body$
        """;

    /// <summary>The server parses and plans an SQL function at each call, and each append calls this one twice.</summary>
    private const string LockChain = """
        CREATE OR REPLACE FUNCTION opsync_lock_chain(chain bigint) RETURNS void
        LANGUAGE plpgsql SET search_path FROM CURRENT SET plan_cache_mode = force_generic_plan AS $body$
        BEGIN
          PERFORM set_config('idle_in_transaction_session_timeout', '5s', true),
            pg_advisory_xact_lock('opsync_chains'::regclass::oid::integer, hashint8(chain));
        END $body$
        """;

    /// <summary>Replaces the outdated functions that the session's role owns. Call this under the migration lock.</summary>
    public static async Task UpdateAsync(NpgsqlConnection connection)
    {
        await ReplaceAsync(connection, "opsync_page_bytes(bigint, bigint)", PageBytes).ConfigureAwait(false);
        await ReplaceAsync(connection, "opsync_lock_chain(bigint)", LockChain).ConfigureAwait(false);
    }

    private static async Task ReplaceAsync(NpgsqlConnection connection, string signature, string definition)
    {
        object? isOutdated = await connection.ScalarAsync("""
            SELECT l.lanname = 'sql' AND pg_has_role(p.proowner, 'USAGE') FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang
            WHERE p.oid = to_regprocedure($1)
            """, signature).ConfigureAwait(false);
        if (isOutdated is true) await connection.ExecuteAsync(definition).ConfigureAwait(false);
    }
}
