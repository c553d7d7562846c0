using System.Net;
using System.Net.Sockets;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting;

/// <summary>
/// Test-binds each configured address before startup, so that a failure yields a one-line error naming the setting.
/// </summary>
internal static class PortCheck
{
    /// <exception cref="IOException">
    /// An address is unavailable, or the service is already running. The message suggests a fix.
    /// </exception>
    public static async Task CheckAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        try
        {
            Check(config);
        }
        catch (IOException) when (config is { Role: Role.Up, Postgres: { } database })
        {
            // Check the lock only after a port conflict: the lock of a just-killed process outlives its ports.
            if (await PostgresSchemaLock.IsTakenAsync(database, cancellationToken)) throw RunsAlready("this database");
            throw;
        }
    }

    private static IOException RunsAlready(string store) => new(
        $"OpSync is already running with {store}. 'opsync status' shows its status. It reloads configuration changes "
            + "by itself.");

    /// <summary>Checks the addresses without querying the database.</summary>
    public static void Check(ServiceConfig config)
    {
        if (config is { Role: Role.Up, Postgres: null } && StateDirectory.IsInUse(config.DataDir))
            throw RunsAlready(config.DataDir);
        foreach (IPEndPoint endpoint in config.Gateway?.Listen ?? []) Check(endpoint, Settings.HttpListen);
        if (config.HealthListen is { } health) Check(health, Settings.HealthListen);
        foreach (Multiaddr address in config.Silo.Listen) Check(address, Settings.P2pListen);
        if (config.Silo.Network.ClientListen is { } own) Check(own, Settings.EthListen);
    }

    private static void Check(Multiaddr address, Setting setting) =>
        Check(new IPEndPoint(address.IpAddress!, address.TcpPort!.Value), setting);

    private static void Check(IPEndPoint endpoint, Setting setting)
    {
        using Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
        }
        catch (SocketException e)
        {
            string reason = e.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "another program is using this port",
                SocketError.AddressNotAvailable => "this machine does not have this address",
                SocketError.AccessDenied => "permission denied for this port",
                _ => e.Message,
            };
            throw new IOException(
                $"Cannot listen on {endpoint}: {reason}. Set {setting.Path} ({setting.Flag}) to another one.", e);
        }
    }
}
