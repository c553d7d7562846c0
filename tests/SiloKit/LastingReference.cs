using System.Reflection;
using OpSync.SimulationKit;

namespace OpSync.SiloKit;

/// <summary>Grain references that survive silo restarts: each call goes to the cluster that is currently running.</summary>
internal static class LastingReference
{
    /// <summary>Creates a factory of such references.</summary>
    /// <param name="now">Returns the running silos' grain factory, or null if none is running.</param>
    public static IGrainFactory Factory(Func<IGrainFactory?> now) => StubProxy.Of<IGrainFactory>((get, key) =>
    {
        Func<MethodInfo, object?[], object?> answer = (method, arguments) =>
        {
            IGrainFactory grains = now() ?? throw new SiloUnavailableException("No silo runs.");
            object grain = get.Invoke(grains, BindingFlags.DoNotWrapExceptions, null, key, null)!;
            return method.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, arguments, null);
        };
        return typeof(StubProxy).GetMethod(nameof(StubProxy.Of))!.MakeGenericMethod(get.ReturnType).Invoke(null, [answer]);
    });
}
