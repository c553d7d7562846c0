using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>Conventions shared by most routes.</summary>
internal static class RouteExtensions
{
    /// <summary>
    /// Makes every GET route also accept HEAD, which monitors and downloaders use. Streaming routes respond without starting the
    /// stream, which would never end.
    /// </summary>
    public static T WithHead<T>(this T routes)
        where T : IEndpointConventionBuilder
    {
        routes.Add(static built =>
        {
            if (built.Metadata.OfType<IHttpMethodMetadata>().LastOrDefault()?.HttpMethods is not [var only]
                || !HttpMethods.IsGet(only))
            {
                return;
            }

            foreach (object methods in built.Metadata.Where(static m => m is IHttpMethodMetadata).ToArray())
                built.Metadata.Remove(methods);
            built.Metadata.Add(new HttpMethodMetadata([HttpMethods.Get, HttpMethods.Head]));
        });
        return routes;
    }

    /// <summary>Documents the errors of a route, besides those that every route has.</summary>
    public static RouteHandlerBuilder WithProblems(this RouteHandlerBuilder route, params int[] statuses)
    {
        foreach (int status in statuses) route.Produces<ProblemJson>(status, Problem.ContentType);
        return route;
    }
}
