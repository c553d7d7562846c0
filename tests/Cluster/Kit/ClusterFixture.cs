using OpSync.TestKit;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Parallelization(Mode = ParallelMode.None)]
[assembly: AssemblyFixture(typeof(OpSync.Cluster.Kit.ClusterFixture))]

namespace OpSync.Cluster.Kit;

/// <summary>One PostgreSQL server for all tests. Each test uses its own database.</summary>
public sealed class ClusterFixture : Fixture
{
    private PostgresServer? _server;

    /// <summary>The server. Skips the calling test if none can be started.</summary>
    internal PostgresServer Postgres
    {
        get
        {
            Skip.Unless(_server is not null, PostgresServer.Obstacle ?? "");
            return _server!;
        }
    }

    protected override async ValueTask StartAsync()
    {
        if (PostgresServer.Obstacle is null) _server = await PostgresServer.StartAsync();
    }

    protected override async ValueTask StopAsync()
    {
        if (_server is not null) await _server.DisposeAsync();
    }
}
