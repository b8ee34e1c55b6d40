"""Receives the agent's result events."""

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST
from standardwebhooks.webhooks import Webhook, WebhookVerificationError

from .models import MessageEvent


@csrf_exempt
@require_POST
def receive(request: HttpRequest) -> HttpResponse:
    webhook = Webhook(settings.ONCEWARD_WEBHOOK_SECRET)
    try:
        event = webhook.verify(request.body, dict(request.headers))
    except (WebhookVerificationError, ValueError):
        return HttpResponse(status=401)
    if event["type"] == "message.status":
        fields = {name: event["data"][name] for name in ("dedup_key", "status")}
        # An event can arrive more than once.
        MessageEvent.objects.get_or_create(event_id=event["id"], defaults=fields)
    return HttpResponse(status=204)


urlpatterns = [path("onceward", receive)]
