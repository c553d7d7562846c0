using System.Net;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the values that settings and flags share. Errors quote the invalid value.</summary>
internal static class ValueParser
{
    public static PostgresOptions Database(string connection)
    {
        PostgresOptions options = new() { ConnectionString = connection };
        try
        {
            options.CheckConnectionString();
            return options;
        }
        catch (DatabaseRefusedException e)
        {
            throw new UsageException(e.Message);
        }
    }

    /// <param name="warn">Receives warnings about the rollup file.</param>
    public static ChainSpec Chain(string? network, string? rollup, Action<string>? warn = null) =>
        Chain(network, rollup, warn, out _);

    /// <summary>
    /// Resolves the chain and also returns the rollup config served to callers, or null if that is generated from the chain spec.
    /// </summary>
    public static ChainSpec Chain(string? network, string? rollup, Action<string>? warn, out ReadOnlyMemory<byte>? json)
    {
        json = null;
        if (network is not null && rollup is not null) throw new UsageException("Give either --network or --rollup, not both.");
        if (network is not null)
        {
            network = SuperchainRegistry.FullName(network);
            if (!SuperchainRegistry.TryGet(network, out ChainSpec? known, out ReadOnlyMemory<byte> rules))
            {
                throw new UsageException(
                    $"Unknown network '{network}'. Known networks: {string.Join(", ", SuperchainRegistry.Names)}. "
                    + "For another chain, for example Mantle or opBNB, give --rollup FILE.");
            }

            json = rules;
            if (NetworkWarnings.Find(network, known) is { } note) warn?.Invoke(note);
            return known;
        }

        if (rollup is null) throw new UsageException("Give --network NAME or --rollup FILE.");
        RollupFile file = RollupFile.Read(rollup);
        json = file.Json;
        if (warn is not null)
        {
            foreach (string note in file.Notes) warn(note);
        }

        return file.Chain;
    }

    /// <summary>Name of the known network that a data directory belongs to, or null.</summary>
    public static string? NetworkOf(ChainIdentity identity) => SuperchainRegistry.Names.FirstOrDefault(name =>
        SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _)
        && chain.ChainId == identity.ChainId && chain.Genesis.Hash == identity.GenesisHash);

    /// <summary>
    /// Finds a known network by chain ID alone, for clients that do not report their genesis block. Returns null if there is
    /// none.
    /// </summary>
    public static string? NetworkOf(ulong chainId) => SuperchainRegistry.Names.FirstOrDefault(
        name => SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _) && chain.ChainId == chainId);

    /// <summary>Returns the items of a list option, given as repeated or comma-separated values.</summary>
    public static string[] Items(IEnumerable<string>? given) =>
    [
        .. (given ?? [])
            .SelectMany(static t => t.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
    ];

    public static BlockId Block(string option, string text) => HeightParser.ParseBlock(text)
        ?? throw new UsageException(
            $"{option} '{text}' is not NUMBER:HASH, "
            + $"for example 109279679:0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83.");

    /// <summary>Parses the address at which others reach this process. .NET would read a port as an IPv4 address.</summary>
    public static IPAddress OwnAddress(string text) =>
        IPAddress.TryParse(text, out IPAddress? address) && (text.Contains(':', StringComparison.Ordinal) || text.Count('.') == 3)
        && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
            ? address
            : throw new UsageException($"'{text}' is not an IP address that others can reach.");

    /// <summary>Parses a local listen address.</summary>
    public static Multiaddr ListenAddress(string text, string option = "--listen") =>
        Multiaddr.TryParse(text, out Multiaddr? address) && address is { TcpPort: not null, IpAddress: not null }
            ? address
            : throw new UsageException(
                $"{option} '{text}' must be a TCP multiaddr of an IP address, for example /ip4/0.0.0.0/tcp/9223.");

    /// <summary>Parses a multiaddr. If <paramref name="needsPeer"/> is true, it must end in /p2p/ID.</summary>
    public static Multiaddr Address(string option, string text, bool needsPeer)
    {
        if (!Multiaddr.TryParse(text, out Multiaddr? address) || !address.CanBeDialled)
        {
            throw new UsageException(
                $"{option} '{text}' is not a TCP multiaddr, for example /ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HA... "
                + $"or /dnsaddr/peers.example/p2p/16Uiu2HA...");
        }

        return !needsPeer || address.PeerId is not null
            ? address
            : throw new UsageException(
                $"{option} '{text}' has no peer ID: "
                + $"it must end in /p2p/PEER-ID, so that the peer can be authenticated.");
    }
}
