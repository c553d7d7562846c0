using System.Data.Common;
using Orleans.Connections.Security;

namespace OpSync.Gateway.Hosting;

/// <summary>How a gateway without a silo of its own finds its cluster.</summary>
public sealed record GatewayCluster
{
    public required string ClusterId { get; init; }

    public required string ServiceId { get; init; }

    /// <summary>Connections to the PostgreSQL database with the membership table.</summary>
    public required DbDataSource Database { get; init; }

    /// <summary>Whether an unresponsive silo is declared dead within seconds. Must be the same across the cluster.</summary>
    public bool FastFailover { get; init; }

    /// <summary>Configures mutual TLS to the silos.</summary>
    public required Action<TlsOptions> Tls { get; init; }
}
