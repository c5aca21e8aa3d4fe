using System.Net.Http.Json;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;

namespace Protocol.Contracts.Control;

/// <summary>Why an HTTP request failed, in words for the user.</summary>
public static class HttpFailure
{
    /// <summary>Why a server cannot be reached. The message of .NET may only refer to the inner exception, for example if a certificate is not trusted.</summary>
    public static string ReasonOf(Exception e) => (e.InnerException is null or SocketException ? e : e.InnerException).Message.TrimEnd('.');

    /// <summary>What the user of `fed` can check if a server cannot be reached.</summary>
    public static string AdviceFor(Exception e) => e is HttpRequestException { InnerException: AuthenticationException }
        ? "Is its certificate valid for this address, and does FED_AUTHORITY name its authority?"
        : "Is it running (./fed up)?";

    /// <summary>Reads the reason from an error response of the control API. Null if the response is from something else, such as a proxy.</summary>
    public static async Task<string?> ReadAsync(HttpResponseMessage answer, CancellationToken cancel)
    {
        if (answer.Content.Headers.ContentType?.MediaType != "application/problem+json")
        {
            return null;
        }

        try
        {
            var problem = await answer.Content.ReadFromJsonAsync(ControlJson.Default.Problem, cancel).ConfigureAwait(false);
            return problem?.Detail ?? problem?.Title;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
