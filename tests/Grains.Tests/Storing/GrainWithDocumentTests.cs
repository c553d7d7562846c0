using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Modules.Health.Monitoring;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>When a grain may write its document. The simulation fails the test if Orleans logs a disallowed write.</summary>
public sealed class GrainWithDocumentTests
{
    private readonly TaskCompletionSource _mayWrite = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _losesNextResponse;

    [Fact]
    public async Task Deactivation_waits_for_pending_writes_of_the_grains_background_work()
    {
        await using SiloWorld world = await StartAsync();
        Script script = world.Service<Script>();
        IWriterGrain grain = world.Grains.GetGrain<IWriterGrain>("writer");
        script.Work = static async add => await Task.WhenAll(add("first"), add("second"));
        await grain.Begin();

        Task end = world.Silos.DeactivateAsync(grain);
        await script.Leaving.Task;
        _mayWrite.SetResult();
        await end;

        await script.Done;
        Assert.Equal(["first", "second"], await grain.Read());
    }

    [Fact]
    public async Task Background_work_that_outlives_its_activation_cannot_write()
    {
        _mayWrite.SetResult();
        await using SiloWorld world = await StartAsync();
        Script script = world.Service<Script>();
        IWriterGrain grain = world.Grains.GetGrain<IWriterGrain>("writer");
        TaskCompletionSource isGone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        script.Work = async add =>
        {
            await add("early");
            await isGone.Task;
            await add("late");
        };
        await grain.Begin();
        await world.Silos.DeactivateAsync(grain);
        isGone.SetResult();

        await Assert.ThrowsAsync<OrleansException>(() => script.Done);
        Assert.Equal(["early"], await grain.Read());
    }

    [Fact]
    public async Task Superseded_activation_ends_on_its_next_write_and_the_next_one_reads_the_newer_state()
    {
        _mayWrite.SetResult();
        await using SiloWorld old = await StartAsync();
        IWriterGrain grain = old.Grains.GetGrain<IWriterGrain>("writer");
        Assert.Empty(await grain.Read());
        await using SiloWorld successor = await old.StartBesideAsync(Options());
        await AddAsync(successor, "its");

        await Assert.ThrowsAsync<InconsistentStateException>(() => AddAsync(old, "mine"));

        await SiloWorld.UntilAsync(async () => await grain.Read() is ["its"], "The replaced activation remains.");
    }

    [Fact]
    public async Task Write_after_a_lost_response_succeeds_unless_another_activation_has_written()
    {
        _mayWrite.SetResult();
        await using SiloWorld old = await StartAsync();
        await AddAsync(old, "first");
        _losesNextResponse = true;
        await Assert.ThrowsAsync<OrleansException>(() => AddAsync(old, "lost"));
        await AddAsync(old, "next");

        _losesNextResponse = true;
        await Assert.ThrowsAsync<OrleansException>(() => AddAsync(old, "lost again"));
        await using SiloWorld successor = await old.StartBesideAsync(Options());
        await AddAsync(successor, "its");
        await Assert.ThrowsAsync<InconsistentStateException>(() => AddAsync(old, "mine"));

        IWriterGrain grain = old.Grains.GetGrain<IWriterGrain>("writer");
        await SiloWorld.UntilAsync(
            async () => await grain.Read() is ["first", "lost", "next", "lost again", "its"], "The replaced activation remains.");
    }

    private static async Task AddAsync(SiloWorld world, string name)
    {
        world.Service<Script>().Work = add => add(name);
        await world.Grains.GetGrain<IWriterGrain>("writer").Begin();
        await world.Service<Script>().Done;
    }

    private Task<SiloWorld> StartAsync() => SiloWorld.StartAsync(Options());

    private WorldOptions Options() => new()
    {
        Services = services =>
        {
            services.AddSingleton<Script>();
            ServiceDescriptor known = services.Last(
                static d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
            IGrainStorage storage = (IGrainStorage)known.KeyedImplementationInstance!;
            services.AddKeyedSingleton(GrainStorageNames.OpSync, StubProxy.Over(storage, (method, args) =>
                method.Name == nameof(IGrainStorage.WriteStateAsync) && args[0] is "writer" ? WriteAsync(method, args) : null));

            async Task WriteAsync(MethodInfo method, object?[] args)
            {
                await _mayWrite.Task;
                IGrainState<StateBlob> state = (IGrainState<StateBlob>)args[2]!;
                string? etag = state.ETag;
                await (Task)method.Invoke(storage, BindingFlags.DoNotWrapExceptions, null, args, null)!;
                if (!Interlocked.Exchange(ref _losesNextResponse, false)) return;

                state.ETag = etag;
                throw new IOException("The connection was reset.");
            }
        },
    };

    /// <summary>The grain's background work.</summary>
    internal sealed class Script
    {
        public Func<Func<string, Task>, Task> Work { get; set; } = static _ => Task.CompletedTask;

        public Task Done { get; set; } = Task.CompletedTask;

        public TaskCompletionSource Leaving { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

[Alias("opsync.tests.IWriterGrain")]
internal interface IWriterGrain : IGrainWithStringKey
{
    [Alias("begin")]
    Task Begin();

    [Alias("read")]
    Task<string[]> Read();
}

/// <summary>A grain that writes names as directed by the script.</summary>
[GrainType("writer")]
internal sealed class WriterGrain(
    [PersistentState("writer", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    TimeProvider time, GrainWithDocumentTests.Script script)
    : GrainWithDocument<HealthMonitorDocument>(state, new FencingEpoch(time)), IWriterGrain
{
    protected override bool SurvivesLostResponses => true;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        script.Leaving.TrySetResult();
        return Task.CompletedTask;
    }

    public Task Begin()
    {
        script.Done = script.Work(name =>
        {
            Document.Accepted.Add(name, []);
            return WriteAsync();
        });
        return Task.CompletedTask;
    }

    public Task<string[]> Read() => Task.FromResult(Document.Accepted.Keys.ToArray());
}
