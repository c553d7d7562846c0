using System.Net;
using Orleans.Connections.Security;

namespace OpSync.Silo.Hosting;

/// <summary>How a silo joins a cluster and is found by it.</summary>
public sealed record SiloCluster
{
    /// <summary>Silos and gateways with the same id in the same database are one cluster.</summary>
    public required string ClusterId { get; init; }

    /// <summary>Name of the service. Reminders are stored under it and carry over to a later cluster.</summary>
    public required string ServiceId { get; init; }

    /// <summary>Human-readable name of this silo.</summary>
    public required string SiloName { get; init; }

    /// <summary>Address at which others reach this silo. Null: the first address of this host.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>Port for other silos.</summary>
    public int SiloPort { get; init; } = 11111;

    /// <summary>Port for gateways.</summary>
    public int GatewayPort { get; init; } = 30000;

    /// <summary>True to declare an unresponsive silo dead sooner. Must be the same on all silos of a cluster.</summary>
    public bool FastFailover { get; init; }

    /// <summary>Configures mutual TLS between cluster members.</summary>
    public required Action<TlsOptions> Tls { get; init; }
}
