using System.Reflection;
using OpSync.SimulationKit;

namespace OpSync.SiloKit;

/// <summary>References to grains that outlive the silos: each call asks the cluster that runs by then.</summary>
internal static class LastingReference
{
    /// <summary>A factory whose references last.</summary>
    /// <param name="now">The factory of the silos that run, or null while none does.</param>
    public static IGrainFactory Factory(Func<IGrainFactory?> now) => StubProxy.Of<IGrainFactory>((get, key) =>
    {
        Func<MethodInfo, object?[], object?> answer = (method, arguments) =>
        {
            object grain = get.Invoke(now() ?? throw new SiloUnavailableException("No silo runs."), key)!;
            return method.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, arguments, null);
        };
        return typeof(StubProxy).GetMethod(nameof(StubProxy.Of))!.MakeGenericMethod(get.ReturnType).Invoke(null, [answer]);
    });
}
