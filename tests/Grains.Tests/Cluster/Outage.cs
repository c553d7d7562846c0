using System.Reflection;
using OpSync.SimulationKit;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>Makes calls hang or fail between <see cref="Begin"/> and <see cref="End"/>.</summary>
internal sealed class Outage
{
    private volatile TaskCompletionSource? _ended;

    public bool IsActive => _ended is not null;

    /// <param name="error">Thrown by every call; null to make the calls hang, regardless of their cancellation tokens.</param>
    public void Begin(Exception? error = null)
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (error is not null) ended.SetException(error);
        _ended = ended;
    }

    public void End() => Interlocked.Exchange(ref _ended, null)?.TrySetResult();

    public Task PassAsync() => _ended?.Task ?? Task.CompletedTask;

    /// <summary>Applies the outage to all methods of a store that return a value task.</summary>
    public T Wrap<T>(T store)
        where T : class => StubProxy.Over(store, (method, arguments) =>
    {
        if (!IsActive || !method.ReturnType.Name.StartsWith(nameof(ValueTask), StringComparison.Ordinal)) return null;
        Func<object> call = () => method.Invoke(store, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
        MethodInfo delayed = method.ReturnType.IsGenericType
            ? typeof(Outage).GetMethod(nameof(QueryAsync))!.MakeGenericMethod(method.ReturnType.GenericTypeArguments)
            : typeof(Outage).GetMethod(nameof(CallAsync))!;
        return delayed.Invoke(this, [call]);
    });

    public async ValueTask CallAsync(Func<object> call)
    {
        await PassAsync();
        await (ValueTask)call();
    }

    public async ValueTask<T> QueryAsync<T>(Func<object> call)
    {
        await PassAsync();
        return await (ValueTask<T>)call();
    }
}
