using System.Collections.Concurrent;
using System.Reflection;
using Orleans.Concurrency;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>One grain call, from request to response.</summary>
internal abstract class SimCall
{
    private static readonly ConcurrentDictionary<MethodInfo, Func<SimCall>> Makers = new();

    public GrainId Target { get; private set; }

    /// <summary>The calling grain; null if the caller is not a grain.</summary>
    public GrainId? From { get; private set; }

    public MethodInfo Method { get; private set; } = null!;

    public object?[] Arguments { get; private set; } = [];

    public bool IsOneWay { get; private init; }

    /// <summary>True if the call may interleave with other calls.</summary>
    public bool Interleaves { get; private init; }

    /// <summary>The task that the caller awaits.</summary>
    public abstract Task Answer { get; }

    /// <summary>Receives the grain's result and routes it back to the caller.</summary>
    public Action<Task> Ended { get; set; } = static _ => { };

    public static SimCall Of(GrainId? from, GrainId target, MethodInfo method, object?[] arguments)
    {
        SimCall call = Makers.GetOrAdd(method, FindMaker)();
        (call.From, call.Target, call.Method, call.Arguments) = (from, target, method, arguments);
        return call;
    }

    /// <summary>Completes the call with a finished task's result or exception. Only the first completion takes effect.</summary>
    public abstract void Complete(Task ended);

    private static Func<SimCall> FindMaker(MethodInfo method)
    {
        Type result = method.ReturnType.IsGenericType ? method.ReturnType.GenericTypeArguments[0] : typeof(object);
        Func<bool, bool, SimCall> make = typeof(SimCall).GetMethod(nameof(Make), BindingFlags.Static | BindingFlags.NonPublic)!
            .MakeGenericMethod(result).CreateDelegate<Func<bool, bool, SimCall>>();
        bool isOneWay = method.IsDefined(typeof(OneWayAttribute));
        bool interleaves = method.IsDefined(typeof(AlwaysInterleaveAttribute));
        return () => make(isOneWay, interleaves);
    }

    private static Typed<T> Make<T>(bool isOneWay, bool interleaves) => new() { IsOneWay = isOneWay, Interleaves = interleaves };

    private sealed class Typed<T> : SimCall
    {
        private readonly TaskCompletionSource<T> _answer = new();

        public override Task Answer => _answer.Task;

        public override void Complete(Task ended)
        {
            if (!ended.IsCompletedSuccessfully)
                _answer.TrySetException(ended.Exception?.InnerException ?? new OperationCanceledException());
            else _answer.TrySetResult(ended is Task<T> typed ? typed.GetAwaiter().GetResult() : default!);
        }
    }
}
