using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>The row of the state table in which OpSync 0.7.0 stores the TLS key of its members.</summary>
/// <remarks>
/// The row must exist, because 0.7.0 opens its cluster ports to any caller if it is missing. That release refuses to start with a
/// row that it cannot decode, until its command <c>member-key new</c> has replaced it.
/// </remarks>
internal static class RetiredMemberKey
{
    private static readonly StateKey Row = new("settings", "0", "memberKey");

    /// <summary>Overwrites the key, or creates the row.</summary>
    public static Task WriteAsync(NpgsqlConnection connection) =>
        PostgresStateRows.WriteAsync(connection, Row, "Members derive their key from cluster.secret.\n"u8.ToArray());
}
