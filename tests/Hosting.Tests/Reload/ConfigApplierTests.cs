using System.Reflection;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Reload;
using OpSync.Model;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

public sealed class ConfigApplierTests
{
    private static readonly NodeSetup Setup = new() { ChainId = 10, Kind = NodeKind.Engine, Url = "http://node/" };

    [Fact]
    public async Task Node_change_stays_pending_if_the_activation_ends_during_the_call()
    {
        ConfigApplier applier = FailingWith(static () => ExceptionDispatchInfo.SetRemoteStackTrace(
            new InvalidOperationException("Attempt to access an invalid activation"), "   at Orleans.Runtime.GrainRuntime"));

        await Assert.ThrowsAsync<OrleansException>(() => applier.SetAsync("a", Setup));
        await Assert.ThrowsAsync<OrleansException>(applier.RetryNodeChangesAsync);
    }

    [Fact]
    public async Task Node_whose_state_is_from_a_newer_version_is_skipped()
    {
        ConfigApplier applier = FailingWith(static () => new InvalidOperationException("Run a newer version of OpSync."));

        Assert.Null(await Record.ExceptionAsync(() => applier.SetAsync("a", Setup)));
    }

    /// <summary>Returns an applier whose first call to a node fails, behind the call filter of a silo.</summary>
    private static ConfigApplier FailingWith(Func<Exception> failure)
    {
        IOutgoingGrainCallContext call = Stub.Of<IOutgoingGrainCallContext>(method =>
            method.Name == nameof(IGrainCallContext.Invoke) ? Task.FromException(failure()) : GrainId.Create("node", "a"));
        INodeGrain node = Stub.Of<INodeGrain>(_ => GetOverridesAsync());
        return new ConfigApplier(Stub.Of<IGrainFactory>(_ => node), NullLogger<ConfigApplier>.Instance);

        async Task<NodeOverrides?> GetOverridesAsync()
        {
            await new FailedCallFilter().Invoke(call);
            return null;
        }
    }

    internal class Stub : DispatchProxy
    {
        private Func<MethodInfo, object> _respond = null!;

        public static T Of<T>(Func<MethodInfo, object> respond)
        {
            T stub = Create<T, Stub>();
            ((Stub)(object)stub!)._respond = respond;
            return stub;
        }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => _respond(targetMethod!);
    }
}
