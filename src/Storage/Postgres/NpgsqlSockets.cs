using System.Net.Sockets;
using System.Reflection;
using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Finds the socket of a connection, because Npgsql has no setting and no hook for TCP's user timeout.</summary>
internal static class NpgsqlSockets
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly PropertyInfo? Connector = typeof(NpgsqlConnection).GetProperty("Connector", Hidden);
    private static readonly FieldInfo? SocketField = Connector?.PropertyType.GetField("_socket", Hidden);

    /// <summary>Returns null if Npgsql has renamed its members, which a test detects.</summary>
    public static Socket? Find(NpgsqlConnection connection) =>
        Connector?.GetValue(connection) is { } connector ? SocketField?.GetValue(connector) as Socket : null;
}
